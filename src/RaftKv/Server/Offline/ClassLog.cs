using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Replays the commands of a class from a node's files. A real store applies the entries, so a retry that is in the log
/// twice runs once, and each command gets the number, time, chance and version that it had on the server.
/// </summary>
/// <param name="files">The files.</param>
/// <param name="hosted">The code of the class, or an <see cref="OpaqueClass"/>.</param>
/// <param name="warn">Is told of gaps and damage.</param>
internal sealed class ClassLog(StoredFiles files, IHostedClass hosted, Action<string> warn)
{
    private LoggedResults _logged = new();

    // Null until the entries that are read have a snapshot before them.
    private KvStateMachine? _store;
    private LogIndex _applied;
    private ClassStep? _last;
    private CallOutcome? _outcome;
    private IOException? _failure;
    private bool _hasFailedSinceStep;

    /// <summary>The class after the last step.</summary>
    public ClassState State { get; private set; } = new(new KvOptions { Class = hosted });

    /// <summary>
    /// Gives a step for the first state, and then one for each command, new version, or snapshot in a gap.
    /// </summary>
    /// <param name="firstCommand">The replay begins with the newest snapshot before it, or with the oldest.</param>
    /// <exception cref="IOException">The end of the log cannot be reached from any snapshot.</exception>
    public async IAsyncEnumerable<ClassStep> ReadAsync(long firstCommand)
    {
        var earliest = await FindSnapshotBeforeAsync(firstCommand);
        var reached = earliest;
        await foreach (var run in ReadRunsAsync())
        {
            foreach (var entry in run.Entries.Where(entry => entry.Index > earliest))
            {
                if (_store is null && entry.Index.Previous > reached)
                {
                    await foreach (var state in CrossGapAsync(reached, entry.Index.Previous))
                        yield return _last = state;
                }

                reached = entry.Index;
                if (_store is null && await TryBeginAsync(entry.Index.Previous) is { } first)
                    yield return _last = first;
                if (_store is not null && TryApply(entry, run.AreCommitted) is { } step)
                    yield return _last = step;
            }
        }

        await foreach (var state in CrossGapAsync(reached, files.Newest))
            yield return _last = state;

        // The newest snapshot may have no entry after it.
        if ((_store is null || _applied < files.Newest) && files.Newest >= _applied
            && await TryBeginAsync(files.Newest) is { } newest)
            yield return _last = newest;
        if (_store is null)
            throw _failure ?? new IOException("No snapshot leads to the last entries of the log.");
    }

    /// <summary>Gives the snapshots whose following entries are missing. They still narrow a search.</summary>
    /// <param name="first">The last entry before the gap; zero if the replay has not begun, so there is no gap.</param>
    /// <param name="end">The snapshot with which the replay goes on. It is not included.</param>
    private async IAsyncEnumerable<ClassStep> CrossGapAsync(LogIndex first, LogIndex end)
    {
        if (first == LogIndex.Zero)
            yield break;
        foreach (var index in files.Snapshots.Where(index => index >= first && index > _applied && index < end))
        {
            var state = await TryBeginAsync(index);
            _store = null;
            if (state is not null)
                yield return state;
        }
    }

    /// <summary>Reads one run ahead, because the hash of a result is in a later entry than its command.</summary>
    private async IAsyncEnumerable<EntryRun> ReadRunsAsync()
    {
        EntryRun? waiting = null;
        await foreach (var next in new StoredEntries(files, warn).ReadAsync())
        {
            if (!next.FollowsGap)
                NoteStamps(next);
            if (waiting is not null)
                yield return waiting;
            waiting = next;
            if (!next.FollowsGap)
                continue;
            _store = null;
            _logged = new LoggedResults();
            NoteStamps(next);
        }

        if (waiting is not null)
            yield return waiting;
    }

    private void NoteStamps(EntryRun run)
    {
        foreach (var entry in run.Entries)
            _logged.Add(entry);
    }

    /// <returns>The index of the snapshot; zero if none is before the command.</returns>
    private async Task<LogIndex> FindSnapshotBeforeAsync(long command)
    {
        var found = LogIndex.Zero;
        var low = 0;
        var high = command > 1 ? files.Snapshots.Count : 0;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (await CommandsInAsync(files.Snapshots[middle]) < command)
            {
                found = files.Snapshots[middle];
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return found;
    }

    private async Task<long?> CommandsInAsync(LogIndex snapshot)
    {
        try
        {
            return (await files.RestoreAsync(snapshot, hosted: null)).State.Class.Commands;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <returns>The step for the state after an entry; <see langword="null"/> if no snapshot gives that.</returns>
    private async Task<ClassStep?> TryBeginAsync(LogIndex index)
    {
        var isEmpty = index == LogIndex.Zero;
        if (isEmpty ? _failure is not null : !files.HasSnapshot(index))
            return null;
        try
        {
            _store = isEmpty
                ? new KvStateMachine(new KvOptions { Class = hosted })
                : await files.RestoreAsync(index, hosted);
        }
        catch (IOException failure)
        {
            Skip($"the snapshot after entry {index}", failure);
            return null;
        }

        _applied = index;
        State = _store.State.Class;
        State.Logged = _logged;
        State.Ran += (_, outcome) => _outcome = outcome;
        var followsFailure = _hasFailedSinceStep;
        _hasFailedSinceStep = false;
        if (_last?.Number < State.Commands && followsFailure)
            warn($"The replay leaves out the commands {_last.Number + 1} to {State.Commands}.");
        else if (_last?.Number < State.Commands)
            warn($"The history has a gap: it lacks the commands {_last.Number + 1} to {State.Commands}.");
        else if (_last?.Number > State.Commands)
            warn($"The history goes back from command {_last.Number} to the state after command {State.Commands}.");
        return new ClassStep(index, State.Commands, State.TimeMs, State.Version, Call: null)
        {
            IsCommitted = true,
            SkipsBecause = followsFailure ? _failure?.Message : null,
        };
    }

    /// <returns>The step, if the entry has run a command or begun a version.</returns>
    private ClassStep? TryApply(LogEntry entry, bool isCommitted)
    {
        _applied = entry.Index;
        if (entry.Kind != EntryKind.Command)
            return null;
        var version = State.Version;
        _outcome = null;
        KvCommand command;
        try
        {
            command = KvCommandCodec.Decode(entry.Data);
            _store!.Apply(entry.Index, command);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            Skip($"entry {entry.Index}", failure);
            return null;
        }

        var step = new ClassStep(entry.Index, State.Commands, State.TimeMs, State.Version, command.Request);
        if (State.Version != version)
            return step with { IsCommitted = isCommitted || step.Number < _logged.LastConfirmed };
        if (_outcome is not { } outcome)
            return null;
        var logged = _logged.Take(step.Number);
        return step with
        {
            Outcome = outcome,
            IsCommitted = isCommitted || step.Number <= _logged.LastConfirmed,
            Differs = logged?.Matches(outcome.Hash()) == false,
        };
    }

    /// <summary>Goes on with a later snapshot. Today's code may no longer know the oldest versions.</summary>
    private void Skip(string location, Exception failure)
    {
        _store = null;
        _failure = new IOException($"The replay cannot use {location}: {failure.Message}", failure.InnerException);
        _hasFailedSinceStep = true;
        warn(_failure.Message);
    }
}

/// <summary>A change of a class in a <see cref="ClassLog"/>.</summary>
/// <param name="Index">The entry.</param>
/// <param name="Number">The number of commands so far, with this one.</param>
/// <param name="TimeMs">The time of the class, in Unix milliseconds; 0 without a version.</param>
/// <param name="Version">The version in force after the step.</param>
/// <param name="Call">The command or the upgrade; <see langword="null"/> if the state comes from a snapshot.</param>
internal sealed record ClassStep(LogIndex Index, long Number, long TimeMs, HostedVersion Version, KvRequest? Call)
{
    public CallOutcome Outcome { get; init; }

    /// <summary>Whether the files prove that the entry is committed.</summary>
    public bool IsCommitted { get; init; }

    /// <summary>Whether the log has the hash of another result.</summary>
    public bool Differs { get; init; }

    /// <summary>The failure after which the replay goes on with this snapshot, if there was one.</summary>
    public string? SkipsBecause { get; init; }

    public bool IsUpgrade => Call?.Key == LeaderCalls.Upgrade.Key;

    public DateTimeOffset? Time => TimeMs > 0 ? ClassStamp.TimeOf(TimeMs) : null;
}
