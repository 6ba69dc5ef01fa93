using RaftKv.Sim.Programs;
using Xunit;

namespace RaftKv.Parts.Sim.Engine.Programs;

public sealed class LoggedErrorsTests
{
    [Theory]
    [InlineData("fail: Shop[0]", true, false)]
    [InlineData("12:00:00 crit: Shop[0]", true, true)]
    [InlineData("[12:00:00 ERR] closed", true, false)]
    [InlineData("2026-12-31 12:00:00.000 +00:00 [FTL] closed", true, true)]
    [InlineData("2026-12-31 12:00:00.0000|FATAL|Shop|closed", true, true)]
    [InlineData("12 [1] ERROR Shop - closed", true, false)]
    [InlineData("""{"EventId":0,"LogLevel":"Error","Message":"closed"}""", true, false)]
    [InlineData("""{"@mt":"closed","@l":"Fatal"}""", true, true)]
    [InlineData("Npgsql.PostgresException (0x80004005): FATAL: the server starts", true, false)]
    [InlineData("info: Shop.ExceptionHandler[0] no error", false, false)]
    public void The_usual_formats_tell_their_level(string line, bool isError, bool isFatal) =>
        Assert.Equal((isError, isFatal), (LogLine.IsError(line), LogLine.IsFatal(line)));

    [Fact]
    public void A_repeated_error_is_counted_after_many_single_ones()
    {
        var errors = new LoggedErrors();
        for (var length = 1; length <= 300; length++)
            errors.Read($"error: {new string('x', length)}", ticks: 0);

        for (var order = 1; order <= 3; order++)
        {
            errors.Read($"error: order {order} \u001b[2J", ticks: order);
            errors.Read($"error: {new string('y', order)}", ticks: order);
        }

        Assert.Equal(new(@"error: order 3 \u001b[2J", Count: 3, LastTicks: 3), errors.MostRepeated());
    }
}
