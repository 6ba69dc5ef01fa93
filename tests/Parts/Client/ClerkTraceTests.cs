using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Client;

public sealed class ClerkTraceTests
{
    [Theory]
    [InlineData(1, false, 12)]
    [InlineData(4, false, 3)]
    [InlineData(4, true, 12)]
    public void TraceEvery_limits_only_new_traces(int every, bool hasParent, int expected)
    {
        var (thread, offered) = (Environment.CurrentManagedThreadId, 0);
        // The listener also hears other tests. So it counts on this thread only, and records nothing.
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Tracing.SourceName,
            Sample = (ref _) =>
            {
                if (Environment.CurrentManagedThreadId == thread)
                    offered++;
                return ActivitySamplingResult.None;
            },
        };
        ActivitySource.AddActivityListener(listener);
        using var world = new ClerkWorld
        {
            Options = new() { Endpoints = ["a"], ClusterId = "test", TraceEvery = every },
            Answer = _ => ClerkWorld.Reply(KvStatus.Ok),
        };
        using var parent = new Activity("caller");
        if (hasParent)
            parent.Start();

        var clerk = world.Clerk();
        for (var i = 0; i < 12; i++)
            world.Within(0, clerk.PutAsync("k", "v"));

        Assert.Equal(expected, offered);
    }

    [Fact]
    public void The_span_of_a_failed_call_has_no_key()
    {
        var thread = Environment.CurrentManagedThreadId;
        var spans = new List<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Tracing.SourceName,
            Sample = (ref _) => Environment.CurrentManagedThreadId == thread
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = span => spans.AddRange(Environment.CurrentManagedThreadId == thread ? [span] : []),
        };
        ActivitySource.AddActivityListener(listener);
        using var world = new ClerkWorld { Answer = _ => ClerkWorld.Reply(KvStatus.Rejected) };

        Assert.Throws<KvRejectedException>(() => world.Within(0, world.Clerk().GetAsync("session/7f")));

        Assert.Equal(nameof(KvRejectedException), Assert.Single(spans).StatusDescription);
    }
}
