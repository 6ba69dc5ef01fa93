using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients;

/// <summary>Aims at the rare ways of a submitted command, with a <see cref="CommandCounter"/> on each member.</summary>
internal sealed class CounterScripts(SimWorld world, PlainCluster cluster, Situations situations)
{
    private static readonly GroupId _group = new(1);

    private TimeSpan Timeout => cluster.Timeout;

    /// <summary>The follower cannot know that its command is committed, so it must not offer it again.</summary>
    public void LosePlacement()
    {
        var (leader, follower, _) = Found(machine => Start(machine, new CommandCounter()));
        world.Network.Link(leader.Machine.Host.Index, follower.Machine.Host.Index).IsUp = false;
        var submitted = Begin(follower, CommandCounter.OldCommand);
        world.Sleep(Timeout / 10);
        leader.Machine.Host.Crash(isPowerLoss: false);
        var status = End(submitted).Status;
        world.Sleep(Timeout);
        Require(follower, count: 1, status is ProposalStatus.Applied or ProposalStatus.Unknown, $"ends as {status}");
        situations.Reach(Situation.PlacementLostWithLeader);
    }

    /// <summary>A leader whose command no follower can read makes way, and that command never runs.</summary>
    public void OutvoteNewBuild()
    {
        var (leader, follower, other) = Found(machine => Start(machine, new CommandCounter()));
        follower.Counter.IsOld = other.Counter.IsOld = true;
        Submit(leader, CommandCounter.NewCommand, ProposalStatus.NotApplied, count: 0);
        situations.Reach(Situation.LeaderYieldsToOldBuilds);
        Submit(leader, CommandCounter.OldCommand, ProposalStatus.Applied, count: 1);
    }

    /// <summary>One old build misses a new command, and another one is rolled back to before it.</summary>
    public void MixBuilds()
    {
        var (_, follower, old) = Found(machine => Start(machine, new CommandCounter()));
        old.Counter.IsOld = true;
        Submit(follower, CommandCounter.NewCommand, ProposalStatus.Applied, count: 1);
        situations.Reach(Situation.CommandForwarded);
        var entry = follower.Replica.Applied;
        world.Sleep(Timeout * 5);
        Submit(old, CommandCounter.OldCommand, ProposalStatus.NotApplied, count: 0);
        situations.Reach(Situation.HeldUpServerRefuses);

        var rolledBack = RollBack(follower, accepted: LogIndex.Zero, until: each => each.Replica.IsStopped);
        Require(rolledBack, count: 0, holds: true, "is too new for its build");
        situations.Reach(Situation.OldBuildStops);
        var accepting = RollBack(follower, accepted: entry, until: each => each.Replica.Applied >= entry);
        Require(accepting, count: 1, holds: true, "is accepted by its operator");
        situations.Reach(Situation.OldBuildAppliesUnreadable);
    }

    /// <summary>Commands that wait for a slow state machine form a batch, and each gets its own result.</summary>
    public void FillBatch()
    {
        const int Commands = 5;
        var (_, follower, _) = Found(StartSlow);
        var submitted = Enumerable.Range(0, Commands).Select(_ => Begin(follower, CommandCounter.OldCommand)).ToList();
        int[] results = [.. submitted.Select(each => End(each).Result)];
        var areDistinct = results.Order().SequenceEqual(Enumerable.Range(1, Commands));
        Require(follower, Commands, areDistinct, $"of a batch has the results {string.Join(", ", results)}");
    }

    /// <summary>A replica whose restore has failed must not start. The next build has all commands.</summary>
    public void FailRestore()
    {
        var (_, follower, _) = Found(StartSlow);
        var machine = follower.Machine;
        Submit(follower, CommandCounter.OldCommand, ProposalStatus.Applied, count: 1);
        Task? step = null;
        machine.Host.Post(() => step = SaveAndStopAsync());
        world.Await("a snapshot", () => step is { IsCompletedSuccessfully: true });
        var options = machine.Options.Replica with { FirstStart = FirstStart.Refused };

        step = null;
        machine.Host.Post(() => step = StartSlowAsync(machine, new() { FailsToRestore = true }, options));
        world.Await("a start with a restore that fails", () => step is { IsCompleted: true });
        if (step!.Exception?.InnerException?.GetBaseException() is not InvalidDataException)
            world.Fail(TallyService.Property, $"the start of {machine.Host} does not end with its restore's failure");
        situations.Reach(Situation.RestoreFails);

        var counter = new CommandCounter();
        Task<Replica<int>>? repaired = null;
        machine.Host.Post(() => repaired = StartSlowAsync(machine, counter, options));
        world.Await("the next start", () => repaired is { IsCompleted: true });
        Submit(new Server(machine, repaired!.Result, counter), CommandCounter.OldCommand, ProposalStatus.Applied, 2);

        async Task SaveAndStopAsync()
        {
            await follower.Replica.Snapshots.TakeLastAsync();
            await machine.Server!.Node.StopGroupAsync(_group);
        }
    }

    private static Task<Task<ProposalOutcome<int>>> Begin(Server server, ReadOnlyMemory<byte> command)
    {
        var begun = new TaskCompletionSource<Task<ProposalOutcome<int>>>();
        server.Machine.Host.Post(() => begun.SetResult(server.Replica.SubmitAsync(command)));
        return begun.Task;
    }

    private ProposalOutcome<int> End(Task<Task<ProposalOutcome<int>>> submitted)
    {
        world.Await("a submitted command", () => submitted is { IsCompleted: true, Result.IsCompleted: true });
        return submitted.Result.Result;
    }

    private void Submit(Server server, ReadOnlyMemory<byte> command, ProposalStatus expected, int count)
    {
        var status = End(Begin(server, command)).Status;
        Require(server, count, status == expected, $"ends as {status}");
    }

    private void Require(Server server, int count, bool holds, string command)
    {
        if (!holds || server.Counter.Count != count)
            world.Fail(TallyService.Property, $"a command {command}, and {server.Machine.Host} has run "
                + $"{server.Counter.Count} commands where it should have run {count}");
    }

    private (Server Leader, Server Follower, Server Other) Found(Func<Machine, Server> start)
    {
        var servers = cluster.Machines.Select(start).ToList();
        world.Await("an election", () => servers.TrueForAll(each => each.Replica.Raft.HasLeaderAndData));
        world.Sleep(Timeout / 2);
        Server[] ordered = [.. servers.OrderBy(each => each.Replica.Raft.Role != Role.Leader)];
        return (ordered[0], ordered[1], ordered[2]);
    }

    private Server RollBack(Server server, LogIndex accepted, Func<Server, bool> until)
    {
        server.Machine.Post(store => store.Node.StopGroupAsync(_group));
        var options = server.Machine.Options.Replica with
        {
            FirstStart = FirstStart.Refused,
            AcceptRefusedThroughEntry = accepted.Value,
        };
        var old = Start(server.Machine, new CommandCounter { IsOld = true }, options);
        world.Await("the start of an old build", () => until(old));
        return old;
    }

    private Server Start(Machine machine, CommandCounter counter, ReplicaOptions? options = null)
    {
        Replica<int>? replica = null;
        machine.Post(async store =>
            replica = await store.Node.StartGroupAsync(_group, options ?? OptionsOfFounder(machine), counter));
        return new Server(machine, replica!, counter);
    }

    private Server StartSlow(Machine machine)
    {
        var counter = new CommandCounter();
        Replica<int>? replica = null;
        machine.Post(async _ => replica = await StartSlowAsync(machine, counter, OptionsOfFounder(machine)));
        return new Server(machine, replica!, counter);
    }

    private Task<Replica<int>> StartSlowAsync(Machine machine, CommandCounter counter, ReplicaOptions options)
    {
        var platform = machine.Host.Platform!;
        var slow = new SlowMachine<int>(last: null, () => counter, platform, () => Timeout / 100)
        {
            BatchGrows = () => situations.Reach(Situation.CommandsBatched),
        };
        return machine.Server!.Node.StartOwnedGroupAsync(
            _group, options, new AsyncMachine<int>(slow, platform), null, createOwner: null);
    }

    private ReplicaOptions OptionsOfFounder(Machine machine) => machine.Options.Replica with
    {
        FirstStart = FirstStart.Founds(new Configuration(cluster.Machines.Select(each => each.Member))),
    };

    private sealed record Server(Machine Machine, Replica<int> Replica, CommandCounter Counter);
}
