using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes a server need a snapshot while its calls stay open. It is cut off from the other servers, but not from its
/// clients, until the leader has dropped the entries that it lacks.
/// </summary>
internal sealed class Overtaking(SimCluster cluster, Machine machine, KvServer victim)
{
    /// <summary>An entry that changes no key, so that no oracle needs to know it.</summary>
    private static readonly KvCommand _filler = new(KvRequest.Get("k0"), default, new RequestId(1), new RequestId(1))
    {
        Consistency = ReadConsistency.Log,
    };

    private bool _isCutOff;

    private int TrailingEntries => machine.Node?.Options.Replica.TrailingEntries ?? 0;

    /// <summary>Whether the others can commit without a server.</summary>
    public static bool IsPossible(Raft raft) =>
        !raft.IsBlank && (raft.Configuration.Voters.Count >= 3 || !raft.Configuration.IsVoter(raft.Id));

    /// <summary>Whether a machine follows a leader that can commit without it.</summary>
    public static bool CanSpare(Machine machine) => machine.Server?.Replica.Raft is { Role: Role.Follower } raft
        && raft.Leader != NodeId.None && IsPossible(raft);

    /// <summary>Takes the next step. Call it again after a round trip.</summary>
    /// <returns>False if the server needs a snapshot now, or has stopped.</returns>
    public bool Step()
    {
        var raft = victim.Replica.Raft;
        if (victim.Replica.IsStopped || victim.Node.Loop.IsStopped)
            return false;
        if (!_isCutOff && raft.Role == Role.Leader)
        {
            // That is faster than an election, and the server keeps a leader.
            machine.Host.Post(() => _ = victim.Replica.TransferAsync());
            return true;
        }

        CutOff();
        // Another fault may have healed the links. A leader cannot overtake itself, so its log would grow for ever.
        if (FindLeader() is not { } leader || leader == victim)
            return true;
        if (leader.Replica.Raft.Log.BaseIndex > raft.LastIndex)
            return false;
        leader.Node.Loop.Post(_ => DropLog(leader, raft.LastIndex, TrailingEntries), null);
        return true;
    }

    public void CutOff()
    {
        if (!_isCutOff)
            cluster.SetLinks(machine.Host, isUp: false);
        _isCutOff = true;
    }

    /// <summary>Connects the server again.</summary>
    public void End()
    {
        if (_isCutOff)
            cluster.Reconnect(machine.Host);
    }

    private KvServer? FindLeader() => cluster.Groups.Where(group => group.Id == victim.Group)
        .SelectMany(cluster.ServersOf).Where(server => server.Replica.Raft.Role == Role.Leader)
        .MaxBy(server => server.Replica.Raft.Term);

    public static void AppendFiller(KvServer leader) => _ = leader.ExecuteAsync(_filler).AsTask();

    /// <summary>Appends entries until even the trailing ones begin after an index. Then it takes a snapshot.</summary>
    public static void DropLog(KvServer leader, LogIndex index, int trailingEntries)
    {
        var replica = leader.Replica;
        var needed = index.Value + 1 + trailingEntries;
        for (var last = replica.Raft.LastIndex.Value; last < needed; last++)
            AppendFiller(leader);
        var mayCut = replica is { IsStopped: false, Snapshots.IsSaving: false, State.IsConsistent: true };
        if (mayCut && replica.Applied.Value >= needed && replica.Snapshots.LastCut.Index.Value < needed)
            replica.Snapshots.TakeNow();
    }
}
