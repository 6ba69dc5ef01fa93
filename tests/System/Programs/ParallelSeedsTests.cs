using RaftKv.Sim;
using RaftKv.Sim.Programs;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A <see cref="ProgramTest"/> spreads its seeds over workers, which are real threads.</summary>
public sealed class ParallelSeedsTests
{
    [Fact]
    public void Seeds_run_at_once_and_a_slow_failure_comes_before_a_later_one()
    {
        using var laterHasFailed = new ManualResetEventSlim();
        var lines = new List<string>();
        var seeds = new ParallelSeeds(() => new Runner(Passes), 1, 100, lines.Add) { ReportInterval = TimeSpan.Zero };

        var results = seeds.Run(jobs: 2);

        Assert.Equal([1UL, 2, 3, 4, 5], results.Select(result => result.Seed).Take(5));
        Assert.Equal(3UL, results.First(result => result.Verdict == SeedVerdict.Failed).Seed);
        Assert.StartsWith("1 of the seeds 1 to 100 have passed", lines[0], StringComparison.Ordinal);

        bool Passes(ulong seed)
        {
            if (seed == 3)
                Assert.True(laterHasFailed.Wait(TimeSpan.FromMinutes(1)), "no other seed runs meanwhile");
            if (seed == 5)
                laterHasFailed.Set();
            return seed is not (3 or 5);
        }
    }

    [Fact]
    public void The_last_seed_may_be_the_highest_number()
    {
        var seeds = new ParallelSeeds(() => new Runner(_ => true), ulong.MaxValue - 19, ulong.MaxValue, _ => { });
        Assert.Equal(20, seeds.Run(jobs: 3).Count);
    }

    private sealed class Runner(Func<ulong, bool> passes) : ISeedRunner
    {
        public SeedResult Run(ulong seed) =>
            new() { Seed = seed, Verdict = passes(seed) ? SeedVerdict.Passed : SeedVerdict.Failed, TraceHash = 0 };

        public void Dispose()
        {
        }
    }
}
