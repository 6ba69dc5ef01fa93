namespace RaftKv.Consensus;

/// <summary>
/// The compacted entries that a leader's driver can still read from its disk. They are committed, so the description
/// stays true in every term and role.
/// </summary>
/// <param name="BaseIndex">The position before the first entry.</param>
/// <param name="TermEnds">The last position of each term, from the term of that position on.</param>
internal sealed record SpilledRange(LogIndex BaseIndex, IReadOnlyList<(LogIndex Index, Term Term)> TermEnds)
{
    /// <summary>The last entry.</summary>
    public LogIndex LastIndex => TermEnds[^1].Index;

    /// <summary>An empty range at a position of a log.</summary>
    public static SpilledRange At(RaftLog log, LogIndex index) => new(index, [(index, log.TermAt(index))]);

    /// <summary>The term at a position from <see cref="BaseIndex"/> to <see cref="LastIndex"/>.</summary>
    public Term TermAt(LogIndex index) => TermEnds.First(end => end.Index >= index).Term;

    /// <summary>Adds the entries that follow.</summary>
    public SpilledRange With(ReadOnlySpan<LogEntry> entries)
    {
        var ends = TermEnds.ToList();
        foreach (ref readonly var entry in entries)
        {
            if (ends[^1].Term == entry.Term)
                ends[^1] = (entry.Index, entry.Term);
            else
                ends.Add((entry.Index, entry.Term));
        }

        return this with { TermEnds = ends };
    }
}
