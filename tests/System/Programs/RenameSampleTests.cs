using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>The deployments of <c>samples/Deployment</c> have the verdicts that the guide shows.</summary>
[Trait("Length", "long")]
public sealed class RenameSampleTests
{
    [PostgresFact]
    public void A_rename_in_one_step_breaks_the_previous_build() => Assert.Matches(
        "^the deployment breaks no request: .*column .*Name.* does not exist", ViolationOf("Original", "Renamed"));

    [PostgresFact]
    public void Expand_and_contract_pass()
    {
        Assert.Null(ViolationOf("Original", "Expanded"));
        Assert.Null(ViolationOf("Expanded", "Contracted"));
    }

    /// <summary>Runs seed 2, which judges requests and rolls back.</summary>
    private static string? ViolationOf(string previous, string next)
    {
        var accounts = SimService.Of("accounts", ProgramOf(next)).WithCopies(2).WithSetup("migrate")
            .WithPrevious(ProgramOf(previous), migration: "migrate", rollback: true);
        var system = new ProgramOptions
        {
            Services = [SmallSystems.Database, accounts.Options],
            Client = ProgramOf("DeploymentTests"),
            ClientMethod = new("Samples.Users", "SignUpAsync"),
        };
        using var workers = new SharedWorkers();
        return workers.Run(system, 2).Single().Violation;
    }

    private static string ProgramOf(string project) => SampleRunTests.ProgramOf($"samples/Deployment/{project}");
}
