namespace RaftKv.Sim;

/// <summary>The state of a node at one moment, for the picture of a run.</summary>
/// <param name="Role">The node's role, such as "Leader" or "Backup".</param>
/// <param name="Term">Its term, epoch or view; 0 if it has none.</param>
public sealed record NodeState(string Role, long Term = 0)
{
    /// <summary>More about the node, for the list of events.</summary>
    public string Details { get; init; } = "";

    /// <summary>The end of the node's log, oldest first. A dozen entries are enough for a picture.</summary>
    public IReadOnlyList<NodeLogEntry> Log { get; init; } = [];

    /// <summary>The index of the last entry that the node knows to be committed; 0: none.</summary>
    public long Commit { get; init; }

    /// <summary>The state as text, without the log.</summary>
    public override string ToString() =>
        Role + (Term == 0 ? "" : $" in term {Term}") + (Details.Length == 0 ? "" : $", {Details}");

    /// <summary>Whether both show the same. Unlike equality, this compares the entries of the logs.</summary>
    internal bool LooksLike(NodeState other) =>
        (Role, Term, Details, Commit) == (other.Role, other.Term, other.Details, other.Commit)
        && Log.SequenceEqual(other.Log);
}

/// <summary>An entry in the log of a <see cref="NodeState"/>.</summary>
/// <param name="Index">The position in the log, from 1.</param>
/// <param name="Term">The term in which the entry was created; 0 if there are no terms.</param>
/// <param name="Text">The content.</param>
public readonly record struct NodeLogEntry(long Index, long Term, string Text);
