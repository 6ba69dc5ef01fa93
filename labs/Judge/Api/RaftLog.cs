namespace Labs;

/// <summary>
/// A log in memory, with the paper's indexes: the first entry has index 1, and an entry keeps its index when a snapshot
/// replaces those before it. The log knows no rule of Raft.
/// </summary>
public sealed class RaftLog
{
    // Each change replaces the array, so that copies can share it.
    private Entry[] _entries = [];

    /// <summary>The snapshot that the entries follow. Before the first one, its index and its term are 0.</summary>
    public Snapshot Snapshot { get; private set; } = new(0, 0, "");

    /// <summary>The index of the last entry, or of the snapshot if no entry follows it; 0 for an empty log.</summary>
    public int LastIndex => Snapshot.LastIncludedIndex + _entries.Length;

    /// <summary>The term at <see cref="LastIndex"/>.</summary>
    public int LastTerm => TermAt(LastIndex);

    internal int FirstIndex => Snapshot.LastIncludedIndex + 1;

    /// <summary>The entry at an index after the snapshot.</summary>
    public Entry this[int index] => _entries[Position(index, LastIndex)];

    /// <summary>The term of an entry. It also works for the index of the snapshot, and so for 0 without one.</summary>
    public int TermAt(int index) => index == Snapshot.LastIncludedIndex ? Snapshot.LastIncludedTerm : this[index].Term;

    /// <summary>Copies the entries from an index to the end. One past <see cref="LastIndex"/> gives none.</summary>
    public Entry[] From(int index) => _entries[Position(index, LastIndex + 1)..];

    /// <summary>Adds an entry at the end.</summary>
    public void Append(Entry entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        _entries = [.. _entries, entry];
    }

    /// <summary>Removes the entry at an index and all later ones. An index past the end removes none.</summary>
    public void RemoveFrom(int index)
    {
        if (index <= LastIndex)
            _entries = _entries[..Position(index, LastIndex)];
    }

    /// <summary>Replaces the entries that a snapshot covers with it. Any later entries stay.</summary>
    public void StartAfter(Snapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        var covered = snapshot.LastIncludedIndex - Snapshot.LastIncludedIndex;
        if (covered < 0)
        {
            throw new InvalidOperationException($"A snapshot through index {snapshot.LastIncludedIndex} cannot replace "
                + $"the newer one through index {Snapshot.LastIncludedIndex}.");
        }

        _entries = _entries[Math.Min(covered, _entries.Length)..];
        Snapshot = snapshot;
    }

    internal RaftLog Copy() => new() { _entries = _entries, Snapshot = Snapshot };

    internal bool IsUnchangedCopyOf(RaftLog other) => _entries == other._entries && Snapshot == other.Snapshot;

    private int Position(int index, int highest)
    {
        if (index >= FirstIndex && index <= highest)
            return index - FirstIndex;
        var reason = index > highest ? $"it ends at index {LastIndex}"
            : index < 1 ? "indexes begin at 1"
            : $"its snapshot has replaced the entries through index {Snapshot.LastIncludedIndex}";
        throw new InvalidOperationException($"The log has no index {index}: {reason}.");
    }
}

/// <summary>An entry of a log.</summary>
/// <param name="Term">The term of the leader that created it.</param>
/// <param name="Command">The client's command; null for a no-op.</param>
public sealed record Entry(int Term, object? Command);

/// <summary>The state of the service after an entry.</summary>
/// <param name="LastIncludedIndex">The index of that entry.</param>
/// <param name="LastIncludedTerm">Its term.</param>
/// <param name="Data">The state. Raft does not look into it.</param>
public sealed record Snapshot(int LastIncludedIndex, int LastIncludedTerm, string Data);
