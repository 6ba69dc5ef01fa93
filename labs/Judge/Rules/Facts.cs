namespace Labs.Rules;

/// <summary>
/// What the judge knows about the whole cluster, and no server does. The rules compare each server's beliefs with it,
/// so they do not depend on how a server came to a belief.
/// </summary>
/// <param name="servers">The size of the cluster.</param>
/// <param name="needsDisks">False in the labs without crashes, where memory is as good as a disk.</param>
internal sealed class Facts(int servers, bool needsDisks)
{
    private readonly Dictionary<int, Variables> _memories = [];

    public int Servers => servers;

    public IEnumerable<int> Ids => Enumerable.Range(1, servers);

    public Dictionary<int, SavedState> Disks { get; } = [];

    /// <summary>By term: the leader, and its log when it last led.</summary>
    public Dictionary<int, (int Id, RaftLog Log)> Leaders { get; } = [];

    /// <summary>The committed entries from index 1 on, each with the term in which it was committed.</summary>
    public List<(Entry Entry, int InTerm)> Committed { get; } = [];

    /// <summary>The commands that leaders have accepted. All other commands are no-ops.</summary>
    public HashSet<object> Commands { get; } = [];

    /// <summary>The snapshots that services have taken.</summary>
    public HashSet<(int Index, string Data)> Snapshots { get; } = [];

    public bool IsMajority(int count) => count * 2 > servers;

    public bool IsCommand(Entry entry) => entry.Command is not null && Commands.Contains(entry.Command);

    public int? LeaderOf(int term) => Leaders.TryGetValue(term, out var leader) ? leader.Id : null;

    public void Note(Step step) => _memories[step.Id] = step.After;

    /// <summary>Returns what a server would still have after a crash.</summary>
    public SavedState Stored(int id)
    {
        if (needsDisks && Disks.TryGetValue(id, out var disk))
            return disk;
        var memory = needsDisks ? Variables.Initial : _memories.GetValueOrDefault(id, Variables.Initial);
        return new SavedState(memory.Term, memory.VotedFor, memory.Log);
    }

    /// <summary>The term of a log at an index, even within its snapshot; null if the log has no such index.</summary>
    public int? TermAt(RaftLog log, int index)
    {
        if (index < 0 || index > log.LastIndex)
            return null;
        if (index >= log.Snapshot.LastIncludedIndex)
            return log.TermAt(index);
        if (index > Committed.Count)
            return null;
        return index == 0 ? 0 : Committed[index - 1].Entry.Term;
    }

    public bool HasStored(int id, int index, int term) => TermAt(Stored(id).Log, index) == term;
}
