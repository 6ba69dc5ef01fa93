using System.Runtime.InteropServices;
using RaftKv.Consensus;

namespace RaftKv.Server;

// Gives the core's writes to the node's log, which the group shares with others.
public sealed partial class Replica<TResult>
{
    /// <summary>A flush of this size delays the other groups by some milliseconds.</summary>
    private const int MaxMovedBytes = 1 << 20;

    private bool _mustMoveLog;

    /// <summary>When the current flush began; 0: there is none.</summary>
    private long _flushBegan;

    private void HandWritesToStorage()
    {
        foreach (ref readonly var write in CollectionsMarshal.AsSpan(_effects.Writes))
        {
            _persister.Append(write);
            _appendedToken = write.Token;
        }

        if (_appendedToken > _flushedToken && !_flushing)
            _ = FlushAsync();
    }

    private async Task FlushAsync()
    {
        _flushing = true;
        try
        {
            while (_appendedToken > _flushedToken)
            {
                var began = _flushBegan = Now();
                _flushedToken = await _persister.FlushAsync();
                _flushBegan = 0;
                if (_stopped)
                    return;
                FlushSeconds?.Record(TimeSpan.FromTicks(Now() - began).TotalSeconds);
                Enqueue(Input.Persisted(_flushedToken));
                if (!_maintaining)
                    _ = MaintainAsync();
            }
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
        finally
        {
            _flushing = false;
        }
    }

    private async Task MaintainAsync()
    {
        _maintaining = true;
        try
        {
            await _persister.MaintainAsync();
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
        finally
        {
            _maintaining = false;
        }
    }

    private void PlanMoveOfLog()
    {
        _mustMoveLog = true;
        ScheduleTurn();
    }

    /// <summary>
    /// Writes this group's entries again at the end of the node's log, so that old segments can be deleted. If there
    /// are many, it takes a snapshot instead, and the log asks again.
    /// </summary>
    private async void MoveLog()
    {
        _mustMoveLog = false;
        if (_savingSnapshot || _restoring)
            return;
        var log = _raft.Log;
        var entries = log.Slice(_raft.Snapshot.Index.Next, MaxMovedBytes, out _);
        if (_raft.Snapshot.Index + entries.Length < log.LastIndex)
        {
            if (_applied > _raft.Snapshot.Index)
                _ = TakeSnapshotAsync(new SnapshotId(_applied, log.TermAt(_applied)));
            return;
        }

        try
        {
            await _persister.MoveAsync(entries);
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
    }
}
