using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>Services by name, with Redis and RaftKv. <c>tests/Fixtures/Databases</c> has the programs.</summary>
public sealed class ServiceTests
{
    private static readonly string _client = SampleRunTests.ProgramOf("tests/Fixtures/Databases");

    [ProgramFact]
    public void Redis_starts_empty_and_expires_keys_in_simulated_time()
    {
        var options = new ProgramOptions
        {
            Services = [ServiceOptions.Redis("keys") with { Program = _client }],
            Client = _client,
            ClientArguments = "redis",
            Faults = FaultKinds.Pieces,
        };
        var results = OrdinaryPrograms.Run(options, 1, 2, 1);
        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.Equal(results[0].TraceHash, results[2].TraceHash);
    }

    [ProgramFact]
    public void Hosts_that_look_up_one_name_at_once_get_all_its_copies_and_stay_themselves() => Assert.Null(
        Record.Exception(() => ProgramTest
            .Of(SimService.Of("web", _client).WithCopies(3).WithArguments("lookups").WithEnvironment("Me", "web{i}"))
            .With(FaultKinds.None).Run(firstSeed: 1, lastSeed: 5)));

    [ProgramFact]
    public void A_failure_in_the_setup_says_that_the_copies_run_at_once()
    {
        var test = ProgramTest.Of(SimService.Of("web", _client).WithCopies(2).WithSetup("unknown"));

        var failure = Assert.Throws<ProgramTestException>(() => test.Run(firstSeed: 1, lastSeed: 1));

        Assert.Contains("the setup, which runs on web1, web2 at once", failure.Message, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void Redis_without_the_package_says_what_to_add() => Assert.Contains(
        "dotnet add package Microsoft.Garnet",
        Assert.Throws<InvalidOperationException>(() => ProgramTest.Of(SimService.Redis("keys")).Run()).Message,
        StringComparison.Ordinal);

    [ProgramFact]
    [Trait("Length", "long")]
    public void RaftKv_applies_each_write_once_under_faults() => Assert.Null(Record.Exception(
        () => ProgramTest.Of(SimService.RaftKv("keys")).Client(_client, "raftkv").Run(firstSeed: 1, lastSeed: 2)));
}
