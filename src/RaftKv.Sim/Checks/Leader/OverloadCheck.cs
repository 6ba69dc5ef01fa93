using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks which writes a leader accepts while it applies too slowly, or while its heap is full. A Clerk retries, so no
/// answer shows a wrong decision. Create it when the server is elected.
/// </summary>
internal sealed class OverloadCheck(KvServer server)
{
    public const string Property = "a leader holds writes back exactly while it is overloaded";

    private readonly Raft _raft = server.Replica.Raft;
    private readonly TimeProvider _time = server.Node.Time;

    // Since when the leader has had unapplied entries after each turn, and since when it has applied none of them.
    private long? _behindSince;
    private long? _stuckSince;
    private Turn? _last;

    /// <summary>For how long the leader has been behind its commit index without a break.</summary>
    public TimeSpan Behind => AgeOf(_behindSince);

    public void TurnEnded()
    {
        var replica = server.Replica;
        var turn = new Turn(_raft.LastIndex, replica.Applied, LagRefusals())
        {
            IsHeapFull = server.Node.Memory.IsHeapFull,
            HasEarlierWrites = replica.Proposals.Count > replica.Proposals.Indexes.Count(),
        };
        if (_last is { } last)
            Check(last, turn);

        var isBehind = turn.Applied < _raft.CommitIndex;
        if (!isBehind || turn.Applied != _last?.Applied)
            _stuckSince = null;
        _stuckSince ??= isBehind ? _time.GetTimestamp() : null;
        _behindSince = isBehind ? _behindSince ?? _time.GetTimestamp() : null;
        _last = turn with { IsStuck = AgeOf(_stuckSince) > _raft.Options.ElectionTimeout };
    }

    private TimeSpan AgeOf(long? since) => since is { } timestamp ? _time.GetElapsedTime(timestamp) : TimeSpan.Zero;

    /// <summary>The groups of a node share the counter, so it says nothing if there are several.</summary>
    private long? LagRefusals() =>
        server.Node.GroupCount == 1 ? server.Node.Rpc.RefusalCounts[RefusalCause.ApplyLag] : null;

    private void Check(Turn last, Turn turn)
    {
        if (turn.LagRefusals > last.LagRefusals && Behind < _raft.Options.ElectionTimeout)
            throw Broken($"refuses a write as too slow, but has been behind for only {Seconds.Duration(Behind)}");
        var isHeapFull = last.IsHeapFull && turn.IsHeapFull;
        var isStuck = last.IsStuck && turn.Applied == last.Applied;
        if (last.HasEarlierWrites || !(isHeapFull || isStuck))
            return;

        for (var index = last.LastIndex.Next; index <= turn.LastIndex; index = index.Next)
        {
            if (index <= _raft.Log.BaseIndex || _raft.Log[index].Kind != EntryKind.Command)
                continue;
            var request = KvCommand.Decode(_raft.Log[index].Data).Request;
            if (isStuck && request.Operation is not (KvOperation.KeepLease or KvOperation.KeepAlive))
                throw Broken($"accepts {request}, but has applied nothing for {Seconds.Duration(AgeOf(_stuckSince))}");
            if (isHeapFull && request is { Operation: KvOperation.Put, Key.IsInternal: false })
                throw Broken($"accepts {request}, but its heap is full");
        }
    }

    private InvariantViolationException Broken(string problem) => new(Property, $"{_raft.Id} {problem}");

    /// <summary>The leader at the end of a turn.</summary>
    private readonly record struct Turn(LogIndex LastIndex, LogIndex Applied, long? LagRefusals)
    {
        public bool IsHeapFull { get; init; }

        /// <summary>Whether it has applied nothing for an election time-out.</summary>
        public bool IsStuck { get; init; }

        /// <summary>Whether writes still wait for their entries. The leader has accepted those before.</summary>
        public bool HasEarlierWrites { get; init; }
    }
}
