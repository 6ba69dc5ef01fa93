using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Records in the first group's configuration which members have run, so that <see cref="FounderGuard"/> can keep out
/// one that comes back without its data. The leader does that for each member without a <see cref="Member.Note"/>. A
/// member with a name records itself, in one step with that name.
/// </summary>
/// <remarks>
/// A member is recorded only when its disk has the entry that proposed the incarnation. So a directory without that
/// entry can be sure that a record stands for another directory.
/// </remarks>
internal sealed class FirstStarts(NodeIncarnation incarnation)
{
    /// <summary>The letter in the first line of a note. A note of one line gives its member no name.</summary>
    public const string Mark = "r";

    private Configuration? _complete;
    private bool _isRecording;

    /// <summary>A committed entry that is not before the proposal of the incarnation.</summary>
    private (ulong Incarnation, LogIndex Index) _proof;

    /// <summary>Whether a configuration says of a member that it has run.</summary>
    public static bool HasRun(Member? member) =>
        member?.Note?.Split('\n')[0].Contains(Mark, StringComparison.Ordinal) == true;

    /// <summary>Records the members that are due. Call it when a follower of the first group has answered.</summary>
    public void Record(IReplica first)
    {
        var raft = first.Raft;
        if (_isRecording || raft.Role != Role.Leader || ReferenceEquals(_complete, raft.Configuration))
            return;
        if (!raft.MayChangeMembers || incarnation.OfFirstGroup is not { Id: not 0, IsDecidedDurably: true } life)
            return;
        if (_proof.Incarnation != life.Id)
            _proof = (life.Id, raft.CommitIndex);
        if (FindDue(raft) is not { } changes)
            return;
        _isRecording = true;
        first.Background.Run(_ => first.ChangeMembershipAsync(changes, force: true), then: () => _isRecording = false);
    }

    private List<MemberChange>? FindDue(Raft raft)
    {
        List<MemberChange>? due = null;
        var isComplete = true;
        for (var i = 0; i < raft.Configuration.Members.Count; i++)
        {
            var member = raft.Configuration.Members[i];
            isComplete &= member.Note is not null;
            var stored = member.Id == raft.Id ? raft.DurableIndex : raft.Follower(member.Id)?.Match;
            if (member.Note is null && stored >= _proof.Index)
                (due ??= []).Add(new MemberChange(MemberChangeKind.Annotate, member.Id) { Note = Mark });
        }

        _complete = isComplete ? raft.Configuration : null;
        return due;
    }
}
