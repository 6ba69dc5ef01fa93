using RaftKv.Rigs;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>After a signal, a command does not wait for the CPU limit of a stuck seed.</summary>
public sealed class StuckAfterSignalTests
{
    [ProgramFact]
    public void A_worker_gives_up_a_program_that_spins()
    {
        Interruption.Token = new CancellationToken(canceled: true);

        var result = OrdinaryPrograms.Run(OrdinaryPrograms.Options("spins"), 1)[0];

        Assert.Equal(SeedVerdict.Undecided, result.Verdict);
        Assert.Matches(@"^code on \w+ has computed for \d s", result.Violation);
    }

    [Fact]
    public void A_run_in_this_process_is_left_behind()
    {
        Interruption.Token = new CancellationToken(canceled: true);
        var end = new TaskCompletionSource();

        var stuck = Assert.Throws<StuckException>(
            () => new Watchdog().Run("seed 7", () => new RunPlace(Progress: 0, "an event"), end.Task.Wait));
        end.SetResult();

        Assert.Matches("^seed 7 undecided: .*After a signal", stuck.Message);
    }
}
