using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A <see cref="BugSearch"/> finds the storm of <c>samples/RetryStorm</c>.</summary>
public sealed class RetryStormTests(SharedWorkers workers, ITestOutputHelper output) : IClassFixture<SharedWorkers>
{
    [ProgramFact]
    public void Without_a_circuit_breaker_the_backlog_grows_and_the_failure_names_an_overload() =>
        new BugSearch(workers, output).Find(
            CatalogWith(fix: ""), @"(?s)^the pages come back: .* \d{3,} requests wait.*overload",
            CatalogWith(fix: "breaker"));

    private static ProgramOptions CatalogWith(string fix) => new()
    {
        Services = [SimService.Of("catalog", SampleRunTests.ProgramOf("samples/RetryStorm/Catalog")).Options],
        Environment = Variables.With(Variables.None, "Fix", fix),
        Recovery = TimeSpan.FromMinutes(5),
        Client = SampleRunTests.ProgramOf("samples/RetryStorm/StormTests"),
        ClientMethod = new("Samples.Visitors", "StartAsync"),
        Apis = [new("prices.test", new("Samples.Prices", "AnswerAsync"))],
        Properties =
        [
            new(PropertyKind.Eventually, "the pages come back", new("Samples.Visitors", "AreServedAsync"))
            {
                TellsValues = true,
            },
        ],
    };
}
