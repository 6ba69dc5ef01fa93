using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Holds writes before the log while the <see cref="ProposalWindow"/> is full. In the log, nothing could pass them,
/// and they could not be dropped when their callers have gone.
/// </summary>
internal sealed class WriteQueue
{
    /// <summary>The entries of a turn travel in one message. A whole window in one would leave the link idle.</summary>
    private const int MessagesPerWindow = 4;

    /// <summary>The least time between two searches for callers that have gone.</summary>
    private const long SearchTicks = 50 * TimeSpan.TicksPerMillisecond;

    private static readonly KvReply _abandoned = new(KvStatus.Busy, "the caller has gone");
    private static readonly KvReply _stopped = new(KvStatus.NotLeader, "the server has stopped");
    private static readonly KvReply _usersChanged = new(KvStatus.Busy, "the permissions must be checked again");

    private readonly MemoryAccount _memory;
    private readonly RefusalCounts _refusals;
    private readonly TimeProvider _time;
    private readonly Replica<KvResult> _replica;
    private readonly LinkWindow _window;
    private readonly ProposalWindow _room;
    private readonly Func<IClientAccess?> _access;
    private readonly BacklogWarnings _warnings;
    private readonly Lane[] _lanes;
    private readonly Dictionary<RequestKey, LinkedListNode<WaitingWrite>> _places = [];
    private long _searchedAt;
    private bool _isServing;

    public WriteQueue(
        Replica<KvResult> replica, LinkWindow window, ProposalWindow room, MemoryAccount memory, RefusalCounts refusals,
        TimeProvider time, Func<IClientAccess?> access)
    {
        (_memory, _refusals, _time) = (memory, refusals, time);
        _replica = replica;
        _window = window;
        _room = room;
        _access = access;
        _lanes = [.. Enum.GetValues<WriteLane>().Select(_ => new Lane(time))];
        _warnings = new BacklogWarnings(replica.Raft, replica.Notices);
        replica.Notices.LeaderTurnEnded += Observe;
    }

    /// <summary>The number of waiting writes.</summary>
    public int Count { get; private set; }

    private long Now => _time.GetElapsedTime(0).Ticks;

    private int VersionOfUsers => _access()?.Version ?? 0;

    /// <summary>Whether a request that arrives at the leader now must wait.</summary>
    public bool Holds(KvRequest request)
    {
        var lane = WriteLanes.Of(request);
        return lane != WriteLane.None && !_replica.IsStopped
            && (_lanes[(int)lane].Writes.Count > 0 || !_room.Fits(lane, WriteLanes.BytesOf(request)));
    }

    /// <summary>Executes a write when it is its turn.</summary>
    public ValueTask<KvReply> RunAsync(WaitingWrite write)
    {
        DropAbandoned();
        var lane = _lanes[(int)write.Lane];
        if (!TryReserve(lane, write))
            return new(_refusals.Busy(RefusalCause.WriteQueue, "too many writes wait for the log"));
        Add(lane, write);
        Moments.Reach(Moment.WriteWaits);
        if (!_isServing)
            Serve();
        return new(write.Reply);
    }

    private void Observe()
    {
        _window.Update(hasWaitingWrites: Count > 0);
        _warnings.Update(_window.IsLimited, Count);
    }

    private bool TryReserve(Lane lane, WaitingWrite write)
    {
        var bytes = write.MemoryBytes;
        if (bytes == 0)
            return true;
        var options = _replica.Raft.Options;
        if (lane.MemoryBytes >= Math.Max(options.Sizes.LeastLaneBytes, options.MaxUncommittedBytes)
            || !_memory.TryAdd(MemoryUse.Requests, bytes, isSmall: write.Lane != WriteLane.Large))
            return false;
        lane.MemoryBytes += bytes;
        return true;
    }

    /// <summary>A retry takes the place of its earlier attempt. Otherwise both would cross the links.</summary>
    private void Add(Lane lane, WaitingWrite write)
    {
        var earlier = write.Key is { } known ? _places.GetValueOrDefault(known) : null;
        var place = earlier?.List == lane.Writes ? lane.Writes.AddAfter(earlier, write) : lane.Writes.AddLast(write);
        write.QueuedAt = _time.GetTimestamp();
        Count++;
        var replaced = earlier is null ? null : Remove(earlier);
        if (write.Key is { } key)
            _places.Add(key, place);
        replaced?.Refuse(RequestsInProgress.Superseded);
    }

    private WaitingWrite Remove(LinkedListNode<WaitingWrite> place)
    {
        var write = place.Value;
        var lane = _lanes[(int)write.Lane];
        lane.Writes.Remove(place);
        lane.MemoryBytes -= write.MemoryBytes;
        _memory.Add(MemoryUse.Requests, -write.MemoryBytes);
        if (write.Key is { } key)
            _places.Remove(key);
        Count--;
        if (Assertions.AreOn)
            AssertCounters(lane);
        return write;
    }

    private void AssertCounters(Lane lane)
    {
        var writes = _lanes.Sum(static each => each.Writes.Count);
        if (Count != writes || _places.Count > writes)
            throw Assertions.Failed($"{writes} writes wait, but {Count} are counted, and {_places.Count} have places");
        if (lane.MemoryBytes < 0 || (lane.Writes.Count == 0 && lane.MemoryBytes > 0))
            throw Assertions.Failed($"a lane with {lane.Writes.Count} writes counts {lane.MemoryBytes} bytes");
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Serve()
    {
        _isServing = true;
        while (Count > 0 && !_replica.IsStopped)
        {
            var versionOfUsers = VersionOfUsers;
            await _replica.NextTurn.WaitAsync();
            // Only the member that a client has called knows the user of a forwarded write. So all clients retry.
            if (VersionOfUsers != versionOfUsers)
                RefuseAll(_usersChanged);
            if (_replica.Raft.Role == Role.Leader)
                Observe();
            DropAbandoned();
            foreach (var lane in _lanes)
                Release(lane);
        }

        RefuseAll(_stopped);
        _isServing = false;
    }

    private void Release(Lane lane)
    {
        var bytesLeft = _window.Bytes / MessagesPerWindow;
        while (!_replica.IsStopped && lane.Order.NextOf(lane.Writes) is { } place)
        {
            // A former leader refers all writes to its successor.
            var leads = _replica.Raft.Role == Role.Leader;
            var write = place.Value;
            if (write.IsAbandoned)
            {
                Drop(lane, place).Refuse(_abandoned);
                continue;
            }

            // A full disk may last, so those writes must get their answer.
            var isClosed = _replica.WhyBusy is not null && !_replica.Disk.IsLogFull;
            if (leads && (isClosed || !_room.Fits(write.Lane, write.Bytes)))
                return;
            if (leads && bytesLeft < 0)
            {
                ((IReplicaLoop)_replica).ScheduleTurn();
                return;
            }

            bytesLeft -= write.Bytes;
            Remove(place).Execute(lane.NoteAbandoned);
        }
    }

    private void DropAbandoned()
    {
        if (Count == 0 || Now - _searchedAt < SearchTicks)
            return;
        _searchedAt = Now;
        List<WaitingWrite> dropped = [];
        foreach (var lane in _lanes)
        {
            var next = lane.Writes.First;
            while (next is { } place)
            {
                next = place.Next;
                if (place.Value.IsAbandoned)
                    dropped.Add(Drop(lane, place));
            }
        }

        // A reply may run its caller, who may write again.
        dropped.ForEach(static write => write.Refuse(_abandoned));
    }

    private WaitingWrite Drop(Lane lane, LinkedListNode<WaitingWrite> place)
    {
        lane.NoteAbandoned(place.Value);
        _warnings.CountDropped();
        Moments.Reach(Moment.WriteDropped);
        return Remove(place);
    }

    private void RefuseAll(KvReply reply)
    {
        List<WaitingWrite> refused = [];
        foreach (var lane in _lanes)
        {
            while (lane.Writes.First is { } place)
                refused.Add(Remove(place));
        }

        refused.ForEach(write => write.Refuse(reply));
    }

    private sealed class Lane(TimeProvider time)
    {
        public LinkedList<WaitingWrite> Writes { get; } = [];

        public long MemoryBytes { get; set; }

        public OverloadOrder Order { get; } = new(time);

        public void NoteAbandoned(WaitingWrite write)
        {
            if (Writes.First?.Value is { } oldest && write.QueuedAt <= oldest.QueuedAt)
                Order.OldestGaveUp(oldest.QueuedAt);
        }
    }
}
