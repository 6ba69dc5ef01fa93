using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;

namespace RaftKv.Sim.Checks;

/// <summary>Holds what one server sends, and what its log keeps, to the limits in its options.</summary>
internal sealed class FlowLimits(KvServer server)
{
    private const string Property = "a server keeps the limits of its options";

    private readonly Raft _raft = server.Replica.Raft;
    private readonly long _startedAt = server.Node.Time.GetTimestamp();

    /// <summary>The time since the start at which the rate will have allowed all pieces of snapshots so far.</summary>
    private TimeSpan _paidAt;

    /// <summary>A snapshot keeps the pieces of its writer, who may have had other options.</summary>
    private int _largestPiece = server.Node.Options.Storage.SnapshotChunkBytes;

    /// <summary>The save for which a full log waits, since when, and its last entry once that is certain.</summary>
    private (int Save, long Since, LogIndex? Last) _full;

    public void Sending(in Message message)
    {
        if (message.Kind == MessageKind.AppendEntries)
            CheckBatch(message.AppendEntries.Entries.Span);
        else if (message.Kind == MessageKind.InstallSnapshot)
            CheckPiece(message.InstallSnapshot.Data.Length);
    }

    /// <summary>While a snapshot is saved, a log that exceeds its memory by a quarter must take no command.</summary>
    public void TurnEnded()
    {
        var snapshots = server.Replica.Snapshots;
        if (!snapshots.IsSaving || snapshots.LogBytes / 1.25 < snapshots.MaxLogBytes)
        {
            _full = default;
            return;
        }

        var now = server.Node.Time.GetTimestamp();
        if (_full.Save != snapshots.SavesBegun)
            _full = (snapshots.SavesBegun, now, null);
        if (_raft.LastIndex > _full.Last && _raft.Log[_raft.LastIndex].Kind == EntryKind.Command)
            throw Broken($"lets its log grow to {snapshots.LogBytes} bytes, but its limit is {snapshots.MaxLogBytes}");
        // Commands that were accepted before may still wait for a turn.
        if (now > _full.Since)
            _full.Last = _raft.LastIndex;
    }

    /// <summary>The limit on a log's memory relies on this running count.</summary>
    public void CheckLogBytes()
    {
        var bytes = 0L;
        for (var index = _raft.FirstIndex; index <= _raft.LastIndex; index = index.Next)
            bytes += _raft.Log[index].Data.Length;
        if (bytes != _raft.Log.PayloadBytes)
            throw Broken($"counts {_raft.Log.PayloadBytes} bytes for a log of {bytes}");
    }

    private void CheckBatch(ReadOnlySpan<LogEntry> entries)
    {
        var bytes = 0L;
        foreach (ref readonly var entry in entries)
            bytes += entry.Data.Length;
        if (entries.Length > 1 && bytes > _raft.Options.MaxAppendBytes)
            throw Broken($"sends {bytes} bytes of entries at once, but may send {_raft.Options.MaxAppendBytes}");
    }

    private void CheckWindows()
    {
        var mostBytes = Math.Min(_raft.Options.MaxInflightBytes, server.Replica.Snapshots.MaxLogBytes);
        foreach (var follower in _raft.Followers)
        {
            var window = follower.SnapshotProgress;
            // The leader learns the length of a chunk only when it has read it.
            var bytes = window.NextOffset - window.Offset - _largestPiece;
            if (window.InflightChunks > _raft.Options.MaxInflightAppends || bytes > mostBytes)
                throw Broken($"has {window.InflightChunks} chunks of a snapshot in flight to {follower.Id}");
        }
    }

    private void CheckPiece(int bytes)
    {
        _largestPiece = Math.Max(_largestPiece, bytes);
        CheckWindows();
        var rate = _raft.Options.SnapshotBytesPerSecond;
        if (rate == 0)
            return;
        var now = server.Node.Time.GetElapsedTime(_startedAt);
        _paidAt = (_paidAt > now ? _paidAt : now) + TimeSpan.FromSeconds((double)bytes / rate);
        // All followers get a piece at once, and one more may have been on its way from the disk.
        // A removed server is a follower until it knows of its removal.
        var servers = Math.Max(_raft.Configuration.Members.Count, _raft.Followers.Count + 1);
        var burst = 2.0 * servers * _largestPiece;
        var excess = (_paidAt - now).TotalSeconds * rate;
        if (excess > burst)
            throw Broken($"has sent {excess:0} bytes of snapshots more than {rate} a second allow");
    }

    private InvariantViolationException Broken(string problem) => new(Property, $"{_raft.Id} {problem}");
}
