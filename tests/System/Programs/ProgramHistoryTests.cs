using RaftKv.Rigs;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary><c>run --history</c> judges the file that a compiled client has written.</summary>
public sealed class ProgramHistoryTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    [ProgramFact]
    public void A_client_that_takes_turns_must_read_its_own_write() => Assert.StartsWith(
        "linearizability: client 1 read nothing from x between 5 and 9", Run("takes-turns").Violation,
        StringComparison.Ordinal);

    [ProgramTheory]
    [InlineData("pipelines", true)]
    [InlineData("gets-no-answer", false)]
    public void A_legal_history_counts_for_the_sweep_only_if_it_has_an_answer(string way, bool hasAnswer)
    {
        var result = Run(way);

        Assert.Null(result.Violation);
        Assert.Equal(hasAnswer, result.Assertions[LinearizabilityCheck.HasReturn]);
        Assert.Equal(hasAnswer, result.Expectations.Any(each => each.Problem is null));
        Assert.NotEmpty(result.Expectations);
    }

    private SeedResult Run(string way)
    {
        var options = OrdinaryPrograms.Options("late", FaultKinds.None) with
        {
            Nodes = 1,
            Arguments = "late 1 1 3600",
            ClientArguments = $"history 0 1 {way}",
            History = "history.jsonl",
        };
        return workers.Run(options, 1).Single();
    }
}
