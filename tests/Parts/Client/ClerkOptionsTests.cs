using RaftKv.Client;
using Xunit;

namespace RaftKv.Parts.Client;

public sealed class ClerkOptionsTests
{
    private static readonly ClerkOptions _good = new() { Endpoints = ["a", "b"], ClusterId = "test" };

    public static TheoryData<string, ClerkOptions> Bad => new()
    {
        { "Endpoints", _good with { Endpoints = [] } },
        { "Endpoints", _good with { Endpoints = ["a", " "] } },
        { "Endpoints", _good with { Endpoints = ["a", "a"] } },
        { "ClusterId", _good with { ClusterId = "" } },
        { "AttemptTimeout", _good with { AttemptTimeout = TimeSpan.Zero } },
        { "OperationTimeout", _good with { OperationTimeout = TimeSpan.FromSeconds(-2) } },
        { "MinBackoff", _good with { MinBackoff = TimeSpan.Zero } },
        { "MaxBackoff", _good with { MaxBackoff = TimeSpan.FromMilliseconds(1) } },
        { "MaxBackoff", _good with { MaxBackoff = TimeSpan.FromMinutes(2) } },
        { "MaxPendingPerSession", _good with { MaxPendingPerSession = 0 } },
        { "TraceEvery", _good with { TraceEvery = 0 } },
    };

    [Theory]
    [MemberData(nameof(Bad))]
    public void An_option_out_of_range_is_refused_with_its_name(string option, ClerkOptions options) =>
        Assert.Equal(option, Assert.Throws<ArgumentException>(options.Validate).ParamName);

    [Fact]
    public void An_operation_may_have_no_time_out() =>
        (_good with { OperationTimeout = Timeout.InfiniteTimeSpan }).Validate();
}
