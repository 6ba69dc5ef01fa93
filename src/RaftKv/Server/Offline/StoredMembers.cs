using System.ComponentModel;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>The members according to a stopped node: the last configuration on its disk, committed or not.</summary>
/// <param name="LastTerm">The term of the node's last entry.</param>
/// <param name="LastIndex">
/// The index of that entry. The node with the later last entry has the better information (paper §5.4.1).
/// </param>
/// <param name="Configuration">The members; empty if the node was never added to a cluster.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoredMembers(Term LastTerm, LogIndex LastIndex, Configuration Configuration)
{
    /// <summary>The node's data proves that the cluster has committed all entries up to this index.</summary>
    public LogIndex Committed { get; init; }

    /// <summary>Commands that this program cannot read. A recovery leaves them out.</summary>
    public IReadOnlyList<UnreadableEntry> Unreadable { get; init; } = [];

    /// <summary>
    /// Reads the members. No one else may use the disk at the same time. A torn tail is cut, as at a start.
    /// </summary>
    /// <param name="clusterId">The cluster's name.</param>
    /// <param name="self">The node.</param>
    /// <param name="storage">Settings of the node's log.</param>
    /// <param name="disk">The node's disk. Use it on its loop.</param>
    /// <param name="whyUnreadable">
    /// Checks each command, see <see cref="IStateMachine{TResult}.WhyUnreadable"/>; <see langword="null"/>: no check.
    /// </param>
    /// <param name="group">The group. Default: the first one.</param>
    /// <exception cref="IOException">
    /// The disk fails, is empty or damaged, or belongs to another node or cluster.
    /// </exception>
    public static async Task<StoredMembers> ReadAsync(
        string clusterId, NodeId self, StorageOptions storage, IDisk disk,
        Func<ReadOnlyMemory<byte>, string?>? whyUnreadable = null, GroupId group = default)
    {
        var stored = await Persister.OpenAsync(disk, storage, new(clusterId, self), FirstStart.Refused, group);
        using (stored.Persister)
            return await ReadAsync(stored, whyUnreadable);
    }

    /// <summary>Reads the members of an open group.</summary>
    internal static async Task<StoredMembers> ReadAsync(
        Recovered stored, Func<ReadOnlyMemory<byte>, string?>? whyUnreadable)
    {
        var (persister, state) = stored;
        var inSnapshot = state.Snapshot == SnapshotId.None
            ? Configuration.Empty
            : await ReplicaRestore.ReadConfigurationAsync(persister.NewestSnapshot!);
        return Of(state.Snapshot, inSnapshot, state.Entries, whyUnreadable);
    }

    /// <summary>Finds the members after a snapshot and the entries of a log.</summary>
    internal static StoredMembers Of(
        SnapshotId snapshot, Configuration inSnapshot, IEnumerable<LogEntry> entries,
        Func<ReadOnlyMemory<byte>, string?>? whyUnreadable)
    {
        var history = new ConfigurationHistory(snapshot.Index, inSnapshot);
        var last = (snapshot.Term, snapshot.Index);
        var unreadable = new List<UnreadableEntry>();
        foreach (var entry in entries.Where(entry => entry.Index > snapshot.Index))
        {
            history.Append(entry);
            last = (entry.Term, entry.Index);
            if (entry.Kind == EntryKind.Command && whyUnreadable?.Invoke(entry.Data) is { } problem)
                unreadable.Add(new UnreadableEntry(entry.Index, entry.Term, problem));
        }

        return new StoredMembers(last.Term, last.Index, history.Current)
        {
            Committed = snapshot.Index,
            Unreadable = unreadable,
        };
    }

    /// <summary>Reads any configuration of a group that has entries and is not open.</summary>
    internal static async Task<Configuration> PeekAsync(NodeStorage storage, GroupId group)
    {
        foreach (var entry in storage.EntriesOf(group))
        {
            if (entry.Kind == EntryKind.Configuration && ConfigurationCodec.TryDecode(entry.Data.Span, out var found))
                return found;
        }

        using var snapshot = await storage.OpenSnapshotAsync(group);
        return await ReplicaRestore.ReadConfigurationAsync(snapshot);
    }
}

/// <summary>A stored command that this program cannot read.</summary>
/// <param name="Index">The entry's position in the log.</param>
/// <param name="Term">The entry's term.</param>
/// <param name="Problem">Why it cannot be read, and what to do.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UnreadableEntry(LogIndex Index, Term Term, string Problem);
