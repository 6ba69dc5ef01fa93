using RaftKv.Sim;
using RaftKv.Sim.Programs;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>
/// Demands that the default faults find a bug within 30 seeds, and that the fixed program passes.
/// RAFTKV_ALL_BUG_SEEDS=1 tries three ranges instead of one, and 200 seeds after the fix.
/// </summary>
internal sealed class BugSearch(SharedWorkers workers, ITestOutputHelper output)
{
    private static readonly bool _runsAll = Environment.GetEnvironmentVariable("RAFTKV_ALL_BUG_SEEDS") == "1";

    private static ulong[] FirstSeeds => _runsAll ? [1, 1001, 2001] : [1];

    /// <param name="system">The system with the bug.</param>
    /// <param name="violation">A pattern for the message of the failure.</param>
    /// <param name="repaired">The fixed system. It must pass the seeds that have found the bug.</param>
    public void Find(ProgramOptions system, string violation, ProgramOptions repaired)
    {
        foreach (var first in FirstSeeds)
        {
            var results = workers.Run(system, Enumerable.Sequence(first, first + 29, 1UL));
            var failure = results.FirstOrDefault(result => result.Verdict != SeedVerdict.Passed);
            Assert.True(failure is not null, $"the 30 seeds from {first} on pass");
            Assert.Matches(violation, failure.Violation);
            output.WriteLine($"found by seed {failure.Seed}");
            Pass(repaired, [failure.Seed]);
        }
    }

    /// <summary>Demands that the seeds from 1 on pass: a few, or all 200.</summary>
    public void Pass(ProgramOptions repaired, int few) =>
        Pass(repaired, Enumerable.Range(1, _runsAll ? 200 : few).Select(seed => (ulong)seed));

    private void Pass(ProgramOptions repaired, IEnumerable<ulong> seeds) => Assert.All(
        workers.Run(repaired, seeds),
        result => Assert.True(result.Verdict == SeedVerdict.Passed, $"seed {result.Seed}: {result.Violation}"));
}
