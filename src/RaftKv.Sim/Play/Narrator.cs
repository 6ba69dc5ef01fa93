using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>Says why the state of a server has changed.</summary>
internal sealed class Narrator(SimWorld world, Film film)
{
    private readonly HashSet<(Term, string)> _said = [];
    private readonly HashSet<(ClientId, RequestId)> _addedRequests = [];

    /// <summary>The highest commit index so far. A server forgets its own, but those entries stay committed.</summary>
    private LogIndex _committed;

    public List<Sentence> Sentences { get; } = [];

    /// <summary>Says something once in a term. Servers repeat their messages, and the reason stays the same.</summary>
    public void SayOnce(Term term, Topic topic, string text)
    {
        if (_said.Add((term, text)))
            Say(topic, text);
    }

    /// <summary>Explains the one thing that changes no frame: a commit that a leader must not make.</summary>
    public void Observe(Raft raft)
    {
        _committed = LogIndex.Max(_committed, raft.CommitIndex);
        if (raft.Role != Role.Leader || raft.CommitIndex == raft.LastIndex)
            return;
        var stored = new LogIndex(raft.Configuration.Reached(voter => raft.MatchIndex(voter).Value));
        // No leader has written the entry of term 0, so the paper's rule is not about it.
        if (stored > _committed && raft.Log.TermAt(stored) != raft.Term && raft.Log.TermAt(stored) != Term.Zero)
        {
            SayOnce(raft.Term, Topic.Append, $"{raft.Id} knows that a majority has entry {stored}, but does not "
                + $"commit it: it is of term {raft.Log.TermAt(stored)}, not of its own term {raft.Term}.");
        }
    }

    public void Changed(Raft raft, ServerFrame before, ServerFrame after)
    {
        if (before.Role.Length == 0)
        {
            if (before.Last > 0)
                Say(Topic.Fault, $"{raft.Id} runs again. It has read currentTerm, votedFor and its log from its disk.");
            return;
        }

        ExplainRole(raft, before, after);
        // A leader may add an entry because it has committed one. A follower commits the entries that it has added.
        if (raft.Role == Role.Leader)
            ExplainCommit(raft, before, after);
        ExplainLog(raft, before, after);
        if (raft.Role != Role.Leader)
            ExplainApplying(raft, before, after);
    }

    private void ExplainRole(Raft raft, ServerFrame before, ServerFrame after)
    {
        var isNewTerm = after.Term > before.Term;
        if (after.Role == before.Role && !isNewTerm && after.Leader == before.Leader)
            return;
        var text = (Enum.Parse<Role>(before.Role), raft.Role) switch
        {
            (_, Role.Leader) => $"is the leader of term {after.Term}: a majority has voted for it.",
            (_, Role.Candidate) when raft.IsTransfer =>
                $"stands for election in term {after.Term}: the leader has told it to. It votes for itself.",
            (Role.PreCandidate, Role.Candidate) =>
                $"stands for election in term {after.Term}: a majority would vote for it.",
            (Role.Candidate, Role.Candidate) =>
                $"stands for election in term {after.Term}: it has not won term {before.Term} in time.",
            (_, Role.Candidate) when raft.Options.PreVote =>
                $"stands for election in term {after.Term}. It votes for itself, and asks the others.",
            (_, Role.Candidate) =>
                $"stands for election in term {after.Term}: its election timeout has ended. It votes for itself.",
            (_, Role.PreCandidate) => "has no word from a leader, and asks whether the others would vote for it.",
            (Role.Leader, _) when isNewTerm => $"steps down: it has heard of term {after.Term}, so its own is over.",
            (Role.Leader, _) when !raft.Configuration.IsVoter(raft.Id) => "steps down: it is no longer a voter.",
            (Role.Leader, _) => "steps down: no majority has answered it in time, or its disk hangs.",
            _ when after.Leader is { } leader => $"follows {leader}, the leader of term {after.Term}.",
            (Role.Candidate, _) when !isNewTerm => $"can no longer win term {after.Term}, and waits for its timeout as "
                + "a follower. In the paper, it waits as a candidate.",
            _ => null,
        };
        if (text is not null)
            Say(Topic.Vote, $"{raft.Id} {text}");
    }

    private void ExplainLog(Raft raft, ServerFrame before, ServerFrame after)
    {
        var firstNew = Math.Max(before.First, after.First);
        while (firstNew <= before.Last && before.TermAt(firstNew) == after.TermAt(firstNew))
            firstNew++;
        if (firstNew <= before.Last)
        {
            Say(Topic.Append, $"{raft.Id} removes {Entries(before, firstNew, before.Last)}: its log conflicts with "
                + "the leader's there.");
        }

        for (var index = firstNew; raft.Role == Role.Leader && index <= after.Last; index++)
            ExplainAddition(raft, index, film.EntryOf(after, index));

        if (after.Snapshot > Math.Max(before.Snapshot, before.Commit))
        {
            Say(Topic.Snapshot, $"{raft.Id} installs the snapshot: it has the keys as they were after entry "
                + $"{after.Snapshot}, and needs none of the entries up to there.");
        }
        else if (after.Snapshot > before.Snapshot)
        {
            Say(Topic.Snapshot, $"{raft.Id} has saved its keys as a snapshot, so it no longer needs the entries up to "
                + $"{after.Snapshot}.");
        }
        else if (raft.Role != Role.Leader && after.Durable > before.Durable && after.Durable >= after.First)
        {
            var first = Math.Max(before.Durable + 1, after.First);
            Say(TopicOf(after, first, after.Durable),
                $"{raft.Id} has {Entries(after, first, after.Durable)} on its disk, so it may reply with success.");
        }
    }

    private void ExplainAddition(Raft raft, long index, EntryText entry)
    {
        var isRetry = entry.Request is { } request && !_addedRequests.Add(request);
        var remark = isRetry ? " This is a retry of the client. A request takes effect at most once." : "";
        var topic = entry.IsInternal ? Topic.Internal : Topic.Append;
        Say(topic, $"{raft.Id} appends entry {index} to its log: {entry.Text}.{remark}");
    }

    private void ExplainCommit(Raft raft, ServerFrame before, ServerFrame after)
    {
        if (NewlyCommitted(before, after) is not var (topic, entries))
            return;
        // The commit of a joint configuration has already put the next one in force.
        var members = raft.ConfigurationAt(new LogIndex(Math.Max(before.Last, after.Commit)));
        var holders = members.Members.Select(member => member.Id)
            .Where(id => members.IsVoter(id) && raft.MatchIndex(id) >= raft.CommitIndex);
        var quorum = members.IsJoint ? "the old voters and a majority of the new" : "the voters";
        Say(topic, $"{raft.Id} commits {entries}: stored by {EntryText.SetOf(holders)}, a majority of {quorum}.");
    }

    private void ExplainApplying(Raft raft, ServerFrame before, ServerFrame after)
    {
        if (NewlyCommitted(before, after) is not var (topic, entries))
            return;
        var remark = after.Commit > after.Durable ? " The disks of a majority suffice, so its own may follow." : "";
        Say(topic, $"{raft.Id} applies {entries}: it has learned of the commit from leaderCommit.{remark}");
    }

    private (Topic Topic, string Entries)? NewlyCommitted(ServerFrame before, ServerFrame after)
    {
        var first = Math.Max(before.Commit + 1, after.First);
        if (first > after.Commit)
            return null;
        return (TopicOf(after, first, after.Commit), Entries(after, first, after.Commit));
    }

    private string Entries(ServerFrame log, long first, long last) => first < last
        ? $"entries {first} to {last}"
        : $"entry {last} ({film.EntryOf(log, last).Label})";

    private Topic TopicOf(ServerFrame log, long first, long last) =>
        Enumerable.Sequence(first, last, 1).All(index => film.EntryOf(log, index).IsInternal)
            ? Topic.Internal
            : Topic.Append;

    private void Say(Topic topic, string text) => Sentences.Add(new Sentence(world.Now, topic, text));
}
