using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Uses a cluster at rest whose links and disks take almost no time. Under faults, a heartbeat or a retry hides a
/// message that was not sent. Here nothing may wait for a timer, and each time-out must end on time.
/// </summary>
internal sealed class CalmCheck(SimWorld world, SimCluster cluster, TimeSpan timeout)
{
    private const string Property = "nothing waits in vain";
    private const int Reads = 8;

    // In election time-outs. The Clerk asks for another leader after a tenth of an attempt.
    private const int Attempt = 30;
    private const int ToAnswer = 8;

    /// <summary>A voter dials in when it asks for votes, after two of its own election time-outs at most.</summary>
    private const int ToReturn = 4;

    /// <summary>A turn may begin a millisecond late, and a leader announces a commit after another one.</summary>
    private static readonly TimeSpan _moment = TimeSpan.FromMilliseconds(12);

    private static readonly LinkConditions _fastLink =
        new() { LatencyLeast = TimeSpan.FromMicroseconds(10), JitterMean = TimeSpan.FromMicroseconds(10) };

    /// <summary>A command that needs neither a session nor room in the store.</summary>
    private static readonly KvCommand _write = new(KvRequest.Get("k0"), default, new(1), new(1));

    private readonly SimNode _host = world.AddNode("calm", _ => { });

    private IEnumerable<KvServer> Servers => cluster.ServersOf(cluster.Current.Groups[0]);

    /// <returns>False if the cluster is not fit for it.</returns>
    public bool TryRun()
    {
        if (cluster.Leader(world.Choose) is not { Server: { Replica.Raft: var raft } server } leader)
            return false;
        var members = raft.Configuration;
        if (members.Voters.Count < 3 || Followers(members, raft.Term) < members.Members.Count)
            return false;
        RemoveDelays();
        // A connection between two followers may have died unnoticed.
        var ofFollowers = cluster.Hosts.Where(host => host != leader.Host).SelectMany(host => host.Connections);
        foreach (var connection in ofFollowers.Where(each => each.RemoteAddress != leader.Address))
            connection.Break();
        _host.Start();
        var options = new ClerkOptions
        {
            // The clients of the seed may have turned authentication on.
            IsInMember = true,
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. members.Members.Select(member => member.Address)],
            AttemptTimeout = timeout * Attempt,
            OperationTimeout = Timeout.InfiniteTimeSpan,
            MaxBackoff = timeout / 4,
        };
        var clerk = OnLoop(platform => new Clerk(platform, options));
        Require("reads of a new Clerk", _host, () => ReadAsync(clerk), timeout * ToAnswer);
        // Messages and flushes from before may still be slow.
        world.RunFor(timeout);
        if (Followers(members, raft.Term) < members.Members.Count || raft.Role != Role.Leader)
            return false;
        // A leader that has just taken over may get no replies on a connection that lost bytes during the faults.
        if (raft.Followers.Any(follower => !follower.IsRemoved && follower.Round == 0))
            return false;

        Require("a read", _host, () => clerk.GetAsync("k0").AsTask(), _moment);
        Require("a commit", leader.Host, () => server.ProposeAsync(_write).AsTask(), _moment);
        RequireApplied(members, raft.CommitIndex);
        var ending = world.Choose.Choose("ending", 4);
        if (ending == 0)
            Transfer(leader, members);
        else if (ending == 1)
            MoveFollower(leader, members);
        else
            HangLeader(leader, clerk);
        return true;
    }

    private static async Task ReadAsync(Clerk clerk)
    {
        foreach (var read in Enumerable.Range(0, Reads).Select(_ => clerk.GetAsync("k0").AsTask()).ToArray())
            await read;
    }

    private void RemoveDelays()
    {
        foreach (var machine in cluster.Machines)
            machine.Host.DiskFaults.MeanLatency = _fastLink.JitterMean;
        SimNode[] hosts = [.. cluster.Hosts, _host];
        foreach (var link in hosts.SelectMany(from => hosts.Select(to => world.Network.Link(from.Index, to.Index))))
        {
            link.Conditions = _fastLink;
            link.ExtraLatency = TimeSpan.Zero;
        }
    }

    private void RequireApplied(Configuration members, LogIndex commit)
    {
        var replicas = Servers.Select(each => each.Replica).Where(each => members.Find(each.Raft.Id) is not null);
        if (world.RunUntil(() => replicas.All(replica => replica.Applied >= commit), _moment))
            return;
        // A leader that keeps no trailing entries sends a snapshot, whose rate may have a limit.
        var followers = replicas.Where(each => each.Raft.Role == Role.Leader).SelectMany(each => each.Raft.Followers);
        if (followers.All(follower => follower.State != ReplicationState.Snapshot))
            world.Fail(Property, $"a follower has not applied entry {commit} after {Seconds.Duration(_moment)}");
    }

    private void Transfer(Machine leader, Configuration members)
    {
        var replica = leader.Server!.Replica;
        var firstOfSuccessor = replica.Raft.LastIndex.Next;
        var term = replica.Raft.Term.Next;
        Require("a transfer of leadership", leader.Host, async () => await replica.TransferAsync(), _moment);
        if (world.RunUntil(() => Followers(members, term) == members.Members.Count, _moment))
            RequireApplied(members, firstOfSuccessor);
    }

    /// <summary>A follower returns on another host, as a pod does. Nobody may wait for TCP to give up.</summary>
    private void MoveFollower(Machine leader, Configuration members)
    {
        var followers = Servers.Where(each => each != leader.Server && members.Find(each.Replica.Raft.Id) is not null);
        var moved = cluster.MachineOf(Swarm.Pick(world.Choose, "follower", [.. followers]));
        foreach (var connection in moved.Host.Connections)
            connection.HasVanished = true;
        moved.Host.Crash(isPowerLoss: true);
        world.RunFor(timeout / 2);
        moved.Host.StartIfDown();
        world.Await($"the start of {moved.Address}", () => moved.Server is not null);
        var ownTimeout = moved.Server!.Replica.Raft.Options.ElectionTimeout;
        if (!world.RunUntil(() => moved.Server is { Replica.Raft.Leader.Value: > 0 }, ownTimeout * ToReturn))
            world.Fail(Property, $"{moved.Address} has moved, and hears no leader for {ToReturn} election time-outs");
    }

    /// <summary>The Clerk has a long time-out for an attempt, and must not need it.</summary>
    private void HangLeader(Machine leader, Clerk clerk)
    {
        var raft = leader.Server!.Replica.Raft;
        var members = raft.Configuration;
        var self = new RpcIdentity(SimCluster.ClusterId, NodeId.None);
        var channel = OnLoop(platform => new RpcChannel(platform, self, leader.Address, NodeId.None, new()));
        Task AskAsync() => channel.CallAsync(new StatusRequest(), _moment * 2, CancellationToken.None);
        Require("a request for the status", _host, AskAsync, _moment);

        leader.Host.Pause();
        Require("a call that times out", _host, AskAsync, _moment * 3);
        Require("another such call", _host, AskAsync, _moment * 3);
        Task? reads = null;
        _host.Post(() => reads = ReadAsync(clerk));
        // Only one election counts: during a second one, the Clerk may try the old leader again.
        if (world.RunUntil(() => Followers(members, raft.Term.Next) == members.Members.Count - 1, timeout * ToAnswer))
            Require("reads at the successor of a leader that hangs", _host, () => reads!, timeout * ToAnswer);
    }

    private int Followers(Configuration members, Term term) => Servers.Select(server => server.Replica.Raft)
        .Count(raft => raft.Term == term && raft.Leader != NodeId.None && members.Find(raft.Id) is not null);

    private T OnLoop<T>(Func<NodePlatform, T> create)
        where T : class
    {
        T? created = null;
        _host.Post(() => created = create(_host.Platform!));
        world.Await("a client of the drill", () => created is not null);
        return created!;
    }

    private void Require(string what, SimNode host, Func<Task> begin, TimeSpan most)
    {
        Task? running = null;
        host.Post(() => running = begin());
        if (world.RunUntil(() => running is { IsCompleted: true }, most))
            running!.GetAwaiter().GetResult();
        else
            world.Fail(Property, $"with fast links and disks, {Seconds.Duration(most)} do not suffice for {what}");
    }
}
