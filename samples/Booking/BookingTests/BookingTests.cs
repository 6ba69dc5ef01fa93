using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class BookingTests
{
    [Fact]
    public void BookingsSurviveFaults() => new ClassTest<Bookings>()
        .Call((b, draw) => b.Book(draw.Choose("seat", 6), $"guest {draw.Choose("guest", 3)}"))
        .Call((b, draw) => b.Cancel(draw.Choose("seat", 6)))
        .Call((b, _) => b.Tickets())
        .Always("numbers are unique", b => b.Tickets().CountBy(ticket => ticket.Number).All(n => n.Value == 1))
        .Run(firstSeed: 1, lastSeed: 50);
}
