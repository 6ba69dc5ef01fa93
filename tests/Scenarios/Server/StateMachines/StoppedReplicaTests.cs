using System.Runtime.ExceptionServices;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>A replica that a fault has stopped does not hide it.</summary>
public sealed class StoppedReplicaTests
{
    private const string Fault = "the replica has stopped: the command in entry 3 has thrown FormatException: my bug";

    [Fact]
    public void Its_status_and_its_refusals_name_the_fault()
    {
        var world = new SimWorld(1);
        var (status, refusal) = ((ServerStatus?)null, default(ProposalOutcome<int>));
        world.AddNode("n1", async platform =>
        {
            var replica = await StartAsync(platform);
            await Task.Delay(TimeSpan.FromSeconds(2), platform.Time);
            await replica.ProposeAsync(new byte[] { 1 });
            refusal = await replica.ProposeAsync(new byte[] { 0 });
            await using var clerk = new Clerk(platform, new ClerkOptions { ClusterId = "own", Endpoints = ["n1"] });
            status = await clerk.GetStatusAsync("n1");
        }).Start();

        world.RunFor(TimeSpan.FromSeconds(5));

        Assert.Null(world.Failure);
        Assert.Equal((Role.Follower, NodeId.None, Fault), (status!.Role, status.Leader, Assert.Single(status.Faults)));
        Assert.Equal((ProposalStatus.NotLeader, Fault), (refusal.Status, refusal.Reason));
    }

    [Fact]
    public void A_scenario_that_rethrows_the_fault_of_its_state_machine_fails() =>
        Assert.Contains("my bug", new Rethrowing(command: 1).ScheduleOf(1).Run().Violation, StringComparison.Ordinal);

    [Fact]
    public void A_scenario_that_rethrows_errors_of_the_disk_starts_the_replica_again()
    {
        var scenario = new Rethrowing(command: 0);

        Assert.All(Enumerable.Range(1, 30), seed => Assert.Null(scenario.ScheduleOf((ulong)seed).Run().Violation));

        Assert.NotEqual(0, scenario.Failures);
    }

    private static Task<Replica<int>> StartAsync(NodePlatform platform)
    {
        var self = new Member(new NodeId(1), "n1", MemberRole.Voter);
        var options = new ReplicaOptions { Raft = new() { Id = self.Id }, FirstStart = FirstStart.Founds(new([self])) };
        return new RaftNode(new() { ClusterId = "own", Id = self.Id, Address = self.Address }, platform)
            .StartGroupAsync(GroupId.First, options, new Fragile());
    }

    private sealed class Rethrowing(byte command) : Scenario<ScenarioSettings>
    {
        public int Failures { get; private set; }

        protected override ScenarioSettings Draw(IDecisions choose) => new() { Faults = FaultSettings.Draw(choose) };

        protected override void Run(ScenarioRun run, ScenarioSettings settings)
        {
            Replica<int>? replica = null;
            var server = run.World.AddNode("n1", async platform =>
            {
                replica = null;
                replica = await StartAsync(platform);
                replica.Failed += _ => Failures++;
                replica.Failed += ExceptionDispatchInfo.Throw;
            });
            run.Repeat(
                "propose", server, TimeSpan.FromMilliseconds(100),
                (_, _) => replica?.ProposeAsync(new[] { command }) ?? Task.CompletedTask);
            run.RunWithFaults(server);
            run.World.RunFor(TimeSpan.FromSeconds(10));
            if (replica is not { IsStopped: false, Raft.Role: Role.Leader })
                run.Fail("the replica runs", "it does not lead");
        }
    }

    private sealed class Fragile : IStateMachine<int>
    {
        public int Apply(LogIndex index, ReadOnlyMemory<byte> command) =>
            command.Span[0] == 0 ? 0 : throw new FormatException("my bug");

        public int Query(ReadOnlyMemory<byte> query) => 0;

        public ISnapshotCut Cut() => SmallState.Cut(new byte[1]);

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => { });
    }
}
