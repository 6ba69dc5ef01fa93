using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The test of a class whose method does not return. Each loop ends with its test.</summary>
public sealed class StuckClassTests : IDisposable
{
    private static volatile bool _hasEnded;

    private readonly ClassTest<Counter> _test =
        new ClassTest<Counter>().Call((counter, _) => counter.Add()).WithCpuLimit(TimeSpan.FromSeconds(2));

    public StuckClassTests() => _hasEnded = false;

    public void Dispose() => _hasEnded = true;

    [Fact]
    public void A_run_names_the_seed_and_the_way_to_its_event()
    {
        var failure = Assert.Throws<ClassTestException>(() => _test.Run());

        Assert.Matches(
            $@"(?s)^seed {failure.Seed} failed: every event ends: event (\d+) .*WithCpuLimit.*debug \d+ --event \1",
            failure.Message);
    }

    [Fact]
    public void A_recording_fails_without_a_seed()
    {
        var failure = Assert.Throws<ClassTestException>(_test.Record);

        Assert.Null(failure.Seed);
        Assert.Contains("Look for an endless loop", failure.Message, StringComparison.Ordinal);
    }

    public sealed class Counter
    {
        public int Count { get; set; }

        public void Add()
        {
            while (!_hasEnded)
                Count++;
        }
    }
}
