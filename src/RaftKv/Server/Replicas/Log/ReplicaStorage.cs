using System.Diagnostics.Metrics;
using System.Runtime.InteropServices;
using RaftKv.Consensus;
using RaftKv.Scheduling;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Gives the core's writes to the node's log, which the group shares with others. Only one flush runs at a time. Writes
/// that arrive during a flush share the next one (group commit).
/// </summary>
internal sealed class ReplicaStorage<TResult>(
    IReplicaLoop replica, Raft raft, Persister persister, ReplicaSnapshots<TResult> snapshots, Func<long> now,
    int movedBytes)
{
    private readonly BackgroundJob _flush = new(replica.Background);
    private long _appendedToken;
    private long _flushedToken;
    private Task _maintenance = Task.CompletedTask;
    private bool _wantsMaintenance;

    /// <summary>When the current flush began; 0: there is none.</summary>
    private long _flushBegan;

    /// <summary>Whether the turn must end with <see cref="MoveLog"/>.</summary>
    public bool MustMoveLog { get; private set; }

    /// <summary>How long the current flush of the log has taken. Any thread may read it.</summary>
    public TimeSpan FlushAge => _flushBegan is > 0 and var began ? TimeSpan.FromTicks(now() - began) : TimeSpan.Zero;

    /// <summary>Records the duration of each flush of the log, as seen from the loop.</summary>
    public Histogram<double>? FlushSeconds { get; set; }

    /// <summary>Appends the writes of a turn, and starts a flush unless one is running.</summary>
    public void Write(Effects effects)
    {
        foreach (ref readonly var write in CollectionsMarshal.AsSpan(effects.Writes))
        {
            persister.Append(write);
            _appendedToken = write.Token;
        }

        if (_appendedToken > _flushedToken && !_flush.IsRunning)
            _flush.Start(FlushAsync);
    }

    /// <summary>Notes that the node's log wants to delete old segments. The next turn moves the entries.</summary>
    public void PlanMove()
    {
        MustMoveLog = true;
        replica.ScheduleTurn();
    }

    /// <summary>
    /// Writes this group's entries again at the end of the node's log, so that old segments can be deleted. If there
    /// are many, it takes a snapshot instead, and the log asks again.
    /// </summary>
    public void MoveLog()
    {
        MustMoveLog = false;
        if (snapshots.IsSaving || !replica.State.IsConsistent || raft.IsWithdrawn)
            return;
        var log = raft.Log;
        var entries = log.Slice(raft.Snapshot.Index.Next, movedBytes, out _);
        if (raft.Snapshot.Index + entries.Length >= log.LastIndex)
            Move(entries);
        else if (replica.Applied > raft.Snapshot.Index)
            snapshots.TakeNow();
    }

    /// <summary>Writes all entries after the snapshot again, and deletes the segments that this frees.</summary>
    public void Move(ReadOnlyMemory<LogEntry> entries) => replica.Background.Run(async _ =>
    {
        await persister.MoveAsync(entries);
        await MaintainAsync();
    });

    /// <summary>Deletes the files that are obsolete now, and prepares the next segment.</summary>
    public Task MaintainAsync()
    {
        _wantsMaintenance = true;
        return _maintenance.IsCompleted ? _maintenance = MaintainWhileWantedAsync() : _maintenance;
    }

    private async Task FlushAsync(CancellationToken stopping)
    {
        while (_appendedToken > _flushedToken)
        {
            var began = _flushBegan = now();
            _flushedToken = await persister.FlushAsync();
            _flushBegan = 0;
            if (stopping.IsCancellationRequested)
                return;
            FlushSeconds?.Record(TimeSpan.FromTicks(now() - began).TotalSeconds);
            replica.Enqueue(Input.Persisted(_flushedToken));
            // Deletions can take so long that the log would reach the end of its segment first.
            if (!MaintainAsync().IsCompleted)
                replica.Background.Run(async _ => await persister.PrepareSegmentAsync());
        }
    }

    private async Task MaintainWhileWantedAsync()
    {
        try
        {
            while (_wantsMaintenance && !replica.IsStopped)
            {
                _wantsMaintenance = false;
                await persister.MaintainAsync();
            }
        }
        catch (Exception fault)
        {
            replica.Fail(fault);
        }
    }
}
