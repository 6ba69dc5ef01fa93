using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>Compares what the members of a <see cref="PlainCluster"/> say of themselves with the world.</summary>
internal sealed class MemberClaims(SimWorld world, PlainCluster cluster)
{
    public const string Property = "what a member says of itself is true";

    private const int LooksPerTimeout = 2;

    /// <summary>A member needs a new connection and a read to notice that its trouble is over.</summary>
    private const int TimeoutsToRecover = 4;

    private readonly TimeSpan[] _troubledAt = [.. cluster.Machines.Select(_ => world.Now)];

    /// <summary>The leader at the last look.</summary>
    private (KvServer? Server, Term Term, LogIndex Applied) _before;

    public static bool KnowsOfRemoval(KvServer server) => server.Removal is { IsRemoved: true }
        || (server.Replica.Raft is { IsRemoved: true } raft && raft.ConfigurationIndex <= raft.CommitIndex);

    /// <summary>Judges the members from now until the end of the run.</summary>
    public void Watch()
    {
        var leader = cluster.Leader;
        foreach (var (position, member) in cluster.Machines.Index())
        {
            if (leader is null || !KeepsUp(member, leader))
                _troubledAt[position] = world.Now;
            if (member.Server is { } server)
                Judge(member, server, world.Now - _troubledAt[position]);
        }

        _before = leader?.Server is { Replica: var leading }
            ? (leader.Server, leading.Raft.Term, leading.Applied)
            : default;
        world.After(cluster.Timeout / LooksPerTimeout, Watch);
    }

    private void Judge(Machine member, KvServer server, TimeSpan untroubled)
    {
        if (KnowsOfRemoval(server) && !cluster.Machines.Any(other => other != member && HasRemoved(other, member)))
            world.Fail(Property, $"{member.Host} says that it is removed, but no other member has committed that");
        if (!server.Replica.Condition.IsCurrent && untroubled > cluster.Timeout * TimeoutsToRecover)
            world.Fail(Property, $"{member.Host} says that it {server.Replica.Condition.Report}, but it has kept up "
                + $"with its leader for {Seconds.Duration(untroubled)}");
    }

    private static bool HasRemoved(Machine other, Machine member) =>
        other.Server?.Replica.Raft is { IsBlank: false } raft
        && raft.ConfigurationAt(raft.CommitIndex).Find(member.Member.Id) is null;

    /// <summary>Whether a member reaches a leader that works, and has applied what that had at the last look.</summary>
    private bool KeepsUp(Machine member, Machine leader)
    {
        var raft = leader.Server!.Replica.Raft;
        var connected = cluster.Machines.Count(each => Works(each) && AreConnected(each, leader));
        return (leader.Server, raft.Term) == (_before.Server, _before.Term)
            && Works(leader) && connected > cluster.Machines.Count / 2
            && Works(member) && AreConnected(member, leader) && !HasRemoved(leader, member)
            && member.Server!.Replica.Applied >= _before.Applied;
    }

    private bool Works(Machine machine) => machine is { Server: not null, Host.IsPaused: false }
        && machine.Host.DiskFaults is { CapacityBytes: long.MaxValue } disk && disk.HangsUntilTicks <= world.Now.Ticks;

    private bool AreConnected(Machine one, Machine other) => IsSound(one, other) && IsSound(other, one);

    private bool IsSound(Machine from, Machine to) =>
        world.Network.Link(from.Host.Index, to.Host.Index) is { IsUp: true, IsHeld: false, Wire: null } link
        && ReferenceEquals(link.Conditions, PlainCluster.Link);
}
