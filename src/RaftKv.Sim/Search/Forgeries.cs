using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>
/// Gives a core messages that no correct server sends in its present state. They must change nothing, so the search
/// goes on as if they had not come.
/// </summary>
internal static class Forgeries
{
    private const long Far = 1L << 50;

    private static readonly NodeId _stranger = new(99);

    /// <summary>Call this when the core has just handled a real message.</summary>
    public static void Follow(Raft raft, in Message real)
    {
        if (real.Term != raft.Term || raft.IsBlank)
            return;
        if (real.Kind == MessageKind.AppendEntries && real.From == raft.Leader)
            RequireNoEffect(raft, ForFollower(raft));
        else if (real.Kind == MessageKind.AppendReply && raft.Role == Role.Leader)
            RequireNoEffect(raft, ForLeader(raft, real));
    }

    private static void RequireNoEffect(Raft raft, IEnumerable<Message> messages)
    {
        // With empty effects, the core would reuse the entries that the real ones still refer to.
        var effects = new Effects { Notices = { default } };
        var before = (Standing.Of(raft), raft.Rounds.Confirmed, raft.NextDeadline);
        foreach (var message in messages)
        {
            raft.Step(raft.Now, Input.Received(message), effects);
            if (before != (Standing.Of(raft), raft.Rounds.Confirmed, raft.NextDeadline)
                || effects.Messages.Count > 0 || effects.SnapshotChunks.Count > 0)
                throw Duties.Neglected(raft, $"ignore the forged message {message}");
        }
    }

    private static IEnumerable<Message> ForFollower(Raft raft)
    {
        var leader = raft.Leader;
        var term = raft.Term;
        var heartbeat = new AppendEntries(raft.LastIndex, raft.Log.LastTerm, raft.LastIndex, default);
        yield return new(leader, _stranger, term, 1, heartbeat);
        yield return new(raft.Id, raft.Id, term.Next, 1, heartbeat);
        yield return new(leader, raft.Id, new Term(Far), 1, heartbeat);
        yield return new(leader, raft.Id, term.Next, 1, default(TimeoutNow));
        yield return new(leader, raft.Id, term.Next, 1, new ReadIndex(ByLease: false));
        yield return new(leader, raft.Id, term, 1, new RequestVote(raft.LastIndex, term.Next));
        yield return Append(raft.LastIndex, term.Next);
        yield return Append(raft.LastIndex, term, new Term(term.Value - 1));
        yield return Snapshot(leader, LogIndex.Zero, Term.Zero);
        yield return Snapshot(leader, new LogIndex(Far), term);
        yield return Snapshot(leader, raft.LastIndex.Next, term.Next);
        if (raft.Options.CheckQuorum)
            yield return new(_stranger, raft.Id, term.Next, 1, heartbeat);
        if (raft.LastIndex > raft.CommitIndex)
            yield return Snapshot(leader, raft.LastIndex, raft.Log.LastTerm);
        if (raft.Log.TermAt(raft.CommitIndex) < term)
        {
            var contradiction = heartbeat with { PrevIndex = raft.CommitIndex, PrevTerm = term };
            yield return new(leader, raft.Id, term, 1, contradiction);
            yield return Snapshot(leader, raft.CommitIndex, term);
            if (raft.CommitIndex > raft.Log.BaseIndex)
                yield return Append(raft.CommitIndex.Previous, term);
        }

        foreach (var other in raft.Configuration.Voters.Where(voter => voter != leader))
        {
            yield return new(other, raft.Id, term, 1, heartbeat);
            yield return new(other, raft.Id, term, 1, default(TimeoutNow));
            yield return Snapshot(other, raft.LastIndex.Next, term);
        }

        Message Append(LogIndex previous, params Term[] terms)
        {
            var entries = terms.Select((each, at) => new LogEntry(previous.Next + at, each, EntryKind.NoOp, default));
            var append = new AppendEntries(previous, raft.Log.TermAt(previous), previous, entries.ToArray());
            return new(leader, raft.Id, term, 1, append);
        }

        // It has no members, which contradicts every log.
        Message Snapshot(NodeId from, LogIndex index, Term last) =>
            new(from, raft.Id, term, 1, new InstallSnapshot(new(index, last), 0, 1, new byte[1]));
    }

    private static IEnumerable<Message> ForLeader(Raft raft, Message real)
    {
        var everything = new AppendReply(Accepted: true, raft.LastIndex, Term.Zero, raft.Rounds.Last);
        yield return new(real.From, raft.Id, raft.Term, Far, everything);
        yield return new(real.From, raft.Id, raft.Term, Message.NoNumber, everything);
        yield return new(real.From, raft.Id, raft.Term, real.Number, everything with { Round = Far });
        yield return new(real.From, raft.Id, new Term(Far), real.Number, everything);
        yield return new(real.From, raft.Id, raft.Term, 1, default(AppendEntries));
        yield return new(_stranger, raft.Id, raft.Term.Next, 1, everything);
        yield return new(_stranger, raft.Id, raft.Term.Next, 1, new RequestVote(raft.LastIndex, raft.Term, true));
        if (raft.Options.CheckQuorum)
            yield return new(_stranger, raft.Id, raft.Term.Next, 1, default(AppendEntries));
    }
}
