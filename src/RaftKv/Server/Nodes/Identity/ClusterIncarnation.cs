using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>How a node treats a Raft message.</summary>
internal enum IncarnationVerdict
{
    /// <summary>The replica gets the message.</summary>
    Pass,

    /// <summary>The message counts as lost. Raft sends it again if it still matters.</summary>
    Drop,

    /// <summary>The sender belongs to another incarnation.</summary>
    Refuse,
}

/// <summary>
/// Keeps the random id that tells two bootstraps or restores of a cluster apart. Two foundings with equal flags, or two
/// restores of one file, have the same <see cref="Configuration.Founding"/> and may have equal terms, so Raft would mix
/// their logs. The first leader therefore proposes the id in the first group's log. A node is bound to it once it is
/// committed, and compares it with the <see cref="IncarnationStamp"/> of each message. Use it on the loop only.
/// </summary>
internal sealed partial class ClusterIncarnation
{
    /// <summary>A first group that works settles the incarnation within so many election timeouts.</summary>
    private const int TimeoutsToSettle = 30;

    /// <summary>
    /// The index at which a cluster begins. A founding writes one entry, and an import from etcd a snapshot of that
    /// index.
    /// </summary>
    public static readonly LogIndex UsualOrigin = new(1);

    private readonly NodeIdentity _identity;
    private readonly NodePlatform _platform;
    private readonly Raft _raft;
    private readonly IReplicaLoop _replica;
    private readonly IncarnationProposals _proposals;
    private readonly byte[] _ownProposal;
    private readonly LogIndex _origin;
    private readonly HashSet<NodeId> _followersWithoutId = [];
    private readonly bool _hasShards;
    private Term _followersTerm;
    private Term _loneProposalTerm;
    private IncarnationFile _stored;
    private bool _isSaving;
    private Task _saved = Task.CompletedTask;
    private long _waitingSince;
    private long? _deafSince;
    private bool _hasReportedDeafness;

    /// <summary>
    /// The incarnation of the leader whose snapshot is about to replace this node's proposal; 0: none.
    /// </summary>
    private ulong _idOfSnapshot;

    /// <param name="stored">The content of the node's file.</param>
    /// <param name="identity">The node's fingerprint.</param>
    /// <param name="raft">The core of the first group. It has had no turn yet.</param>
    /// <param name="replica">The replica of that group.</param>
    /// <param name="platform">The node's directory, clock and random numbers.</param>
    /// <param name="hasShards">Whether the store may have nodes outside the first group.</param>
    public ClusterIncarnation(
        IncarnationFile stored, NodeIdentity identity, Raft raft, IReplicaLoop replica, NodePlatform platform,
        bool hasShards)
    {
        _hasShards = hasShards;
        _stored = stored;
        _identity = identity;
        _raft = raft;
        _replica = replica;
        _platform = platform;
        _proposals = new IncarnationProposals(raft);
        _ownProposal = IncarnationProposals.Encode(IncarnationStamp.IdFrom(platform.Entropy.NextUInt64()));
        _origin = stored.Founding != 0 && stored.Founding == identity.Stored ? stored.Origin : UsualOrigin;
        raft.OpenWith(_origin, _ownProposal);
    }

    /// <summary>The id of the incarnation to which the node is bound; 0 if it knows of no committed one.</summary>
    public ulong Id => _stored.IncarnationOf(_identity.Required);

    /// <summary>The stamp for this node's messages.</summary>
    public IncarnationStamp Stamp =>
        Id != 0 ? IncarnationStamp.Bound(Id) : IncarnationStamp.Proposed(_proposals.Find().Incarnation);

    /// <summary>Whether the node has only what a founding or a restore writes, and perhaps a proposal.</summary>
    public bool IsUndecided => Id == 0 && _raft.Snapshot.Index <= _origin
        && (_raft.LastIndex <= _origin || _proposals.Find().Incarnation != 0);

    /// <summary>Whether no crash can make the node <see cref="IsUndecided"/> again.</summary>
    public bool IsDecidedDurably => !IsUndecided && !_isSaving;

    /// <summary>The content of the node's file; <see langword="null"/> while it is being written.</summary>
    public IncarnationFile? Durable => _isSaving ? null : _stored;

    /// <summary>Waits until the node's file is written, and returns its content.</summary>
    public async Task<IncarnationFile> SavedAsync()
    {
        await _saved;
        return _stored;
    }

    /// <summary>Stores the cluster that a blank node is going to join. No other write may be under way.</summary>
    public void Expect(ulong founding, ulong id) => Store(new IncarnationFile(founding, id, _origin));

    /// <summary>Whether a sender's cluster has begun without this node's present data.</summary>
    public bool HasBegunWithoutNode(IncarnationStamp sender) =>
        IsUndecided && sender is { IsBound: true, Incarnation: not 0 } && sender.Incarnation != Stamp.Incarnation;

    /// <summary>
    /// Whether the node has nothing but a restored backup. It then elects no node that has an incarnation already,
    /// because that node may have missed this restore, and would undo it. A founder may have a snapshot of the entry of
    /// its founding, too, but only that entry has no term.
    /// </summary>
    private bool IsJustRestored =>
        _raft.Snapshot.Index == _origin && _raft.Snapshot.Term > Term.Zero && _raft.LastIndex == _origin;

    /// <summary>
    /// Binds the node to the incarnation that a committed entry proposes. The replica waits at that entry until the
    /// file is durable, so no node answers from an incarnation that it could forget.
    /// </summary>
    /// <returns>Whether the replica may apply the entry now.</returns>
    public bool MayApply(in LogEntry committed)
    {
        if (committed.Kind != EntryKind.Command && !_hasShards)
            ProposeIfAlone();
        var id = IncarnationProposals.IncarnationIn(committed);
        if (id != 0 && Id == 0)
            Bind(id);
        if (id == 0 || !_isSaving)
            return true;
        RevealHangingDisk();
        return false;
    }

    /// <summary>
    /// Binds the node to the incarnation of a snapshot that has replaced its own proposal. Otherwise the next sender
    /// would give that data its incarnation. Until then, the log may have entries of another incarnation, so the node
    /// stays unbound.
    /// </summary>
    public void AdoptIdOfSnapshot()
    {
        if (_idOfSnapshot != 0 && Id == 0 && _proposals.Find().Incarnation == 0)
            Bind(_idOfSnapshot);
    }

    /// <summary>
    /// Gives an incarnation to a lone node whose directory is older than the file `life`. It gets no message that could
    /// lead to <see cref="ProposeLate"/>. The backups of a restored cluster have an origin already, which must not
    /// change.
    /// </summary>
    public void ProposeIfAlone()
    {
        if (Id != 0 || _raft.Role != Role.Leader || _loneProposalTerm == _raft.Term)
            return;
        if (_raft.Configuration is not { Members.Count: 1, IsRestored: false } || _proposals.Find().Incarnation != 0)
            return;
        _loneProposalTerm = _raft.Term;
        _replica.Enqueue(Input.Mark(_ownProposal));
    }

    /// <summary>Decides about a message, before the replica sees it.</summary>
    public IncarnationVerdict Judge(GroupId group, in Message message, IncarnationStamp sender)
    {
        AdoptIdOfSnapshot();
        if (Id == 0)
            Learn(group, message, sender);
        if (sender.Incarnation == 0)
            return IncarnationVerdict.Pass;
        return Id == 0 ? JudgeByProposal(group, message, sender) : JudgeByIncarnation(group, message, sender);
    }

    private static bool IsReply(in Message message) => message.Kind
        is MessageKind.AppendReply or MessageKind.SnapshotReply or MessageKind.VoteReply or MessageKind.PreVoteReply;

    /// <summary>
    /// Writes to the log while a leader waits for its file, because Raft notices a hanging disk only there.
    /// </summary>
    private void RevealHangingDisk()
    {
        var waited = _platform.Time.GetElapsedTime(_waitingSince);
        if (_raft.Role != Role.Leader || _raft.DurableIndex < _raft.LastIndex || waited < _raft.Options.ElectionTimeout)
            return;
        _waitingSince = _platform.Time.GetTimestamp();
        _replica.Enqueue(Input.Mark(default));
    }

    private IncarnationVerdict JudgeByIncarnation(GroupId group, in Message message, IncarnationStamp sender)
    {
        if (sender.Incarnation != Id && sender.IsBound)
            return IncarnationVerdict.Refuse;
        // A sender of this incarnation may still have a proposal that has lost. It can follow, but it can never lead.
        if (sender.Incarnation != Id)
        {
            if (group == GroupId.First && message.Kind == MessageKind.RequestVote)
                KeepUpWithTerm(message);
            return IsReply(message) ? IncarnationVerdict.Pass : IncarnationVerdict.Drop;
        }

        // After a crash, the file or the first group's log must say to which incarnation the new data belongs.
        var couldForget = _isSaving && (group != GroupId.First || _proposals.Find().Incarnation != Id);
        return couldForget ? IncarnationVerdict.Drop : IncarnationVerdict.Pass;
    }

    /// <summary>
    /// Tells the core only the term of a candidate that can never lead, as its replies do. Without pre-votes, that term
    /// may grow faster than this node asks, and this node would never get the vote that it needs.
    /// </summary>
    private void KeepUpWithTerm(in Message request)
    {
        if (_raft.Leader != NodeId.None || request.Term <= _raft.Term)
            return;
        var refusal = new Message(request.From, request.To, request.Term, Message.NoNumber, new PreVoteReply(false));
        _replica.Enqueue(Input.Received(refusal));
    }

    /// <summary>
    /// Judges a message while this node has only a proposal. In one incarnation, two logs that match at an entry have
    /// the same proposal before it. So a match proves two incarnations. Without a match, the leader replaces this
    /// node's proposal and all later entries, none of which it has applied.
    /// </summary>
    private IncarnationVerdict JudgeByProposal(GroupId group, in Message message, IncarnationStamp sender)
    {
        if (sender.IsBound && IsJustRestored && message.Kind is MessageKind.PreVote or MessageKind.RequestVote)
            return IncarnationVerdict.Drop;
        var (proposed, index) = _proposals.Find();
        if (proposed == 0 || proposed == sender.Incarnation)
            return IncarnationVerdict.Pass;
        if (group != GroupId.First)
        {
            ReportLastingDeafness(group);
            return IncarnationVerdict.Drop;
        }

        if (_proposals.MatchesFrom(index, message))
            return IncarnationVerdict.Refuse;
        if (sender.IsBound && message.Kind == MessageKind.InstallSnapshot)
            _idOfSnapshot = sender.Incarnation;
        return IncarnationVerdict.Pass;
    }

    /// <summary>
    /// Only the first group can replace a proposal that has lost. A founder that was removed from it before that cannot
    /// tell its cluster from a second founding, so an operator must act.
    /// </summary>
    private void ReportLastingDeafness(GroupId group)
    {
        _deafSince ??= _platform.Time.GetTimestamp();
        var waited = _platform.Time.GetElapsedTime(_deafSince.Value);
        if (_hasReportedDeafness || waited < _raft.Options.ElectionTimeout * TimeoutsToSettle)
            return;
        _hasReportedDeafness = true;
        LogDeaf(_platform.Logging.CreateLogger("RaftKv.Node"), group);
    }

    [LoggerMessage(
        13, LogLevel.Error,
        "this node ignores {Group}, because the first group has not told it the incarnation of the cluster. "
        + "If the node was removed from the first group, replace it with an empty node under a new id. Otherwise let "
        + "that group's leader reach it",
        EventName = "LifeUnknown")]
    private static partial void LogDeaf(ILogger logger, GroupId group);

    private void Learn(GroupId group, in Message message, IncarnationStamp sender)
    {
        var (proposed, index) = _proposals.Find();
        if (proposed != 0)
        {
            if (index <= _raft.CommitIndex || sender == IncarnationStamp.Bound(proposed))
                Bind(proposed);
        }
        else if (sender.IsBound && sender.Incarnation != 0 && WillMissProposal(group, message))
        {
            Bind(sender.Incarnation);
        }
        else if (sender is { KeepsIncarnation: true, Incarnation: 0 } && group == GroupId.First)
        {
            ProposeLate(message);
        }
    }

    /// <summary>
    /// Whether the node must take the incarnation from a sender, because its own log may never have the entry. A
    /// founder that has seen no leader takes it from no candidate: it could carry the id into a second founding.
    /// </summary>
    private bool WillMissProposal(GroupId group, in Message message) =>
        _raft.LastIndex > _origin
        || message.Kind == MessageKind.InstallSnapshot
        || (message.Kind == MessageKind.AppendEntries && group != GroupId.First);

    /// <summary>
    /// Gives an incarnation to a cluster whose directories are older than the file `life`. The leader waits until every
    /// member has said in this term that it would keep an incarnation and has none.
    /// </summary>
    private void ProposeLate(in Message message)
    {
        if (_raft.Role != Role.Leader || message.Kind != MessageKind.AppendReply || message.Term != _raft.Term
            || _raft.Configuration.Find(message.From) is null)
            return;
        if (_followersTerm != _raft.Term)
            _followersWithoutId.Clear();
        _followersTerm = _raft.Term;
        _followersWithoutId.Add(message.From);
        var others = _raft.Configuration.Members.Select(member => member.Id).Where(id => id != _raft.Id);
        if (_followersWithoutId.IsSupersetOf(others))
            _replica.Enqueue(Input.Mark(_ownProposal));
    }

    private void Bind(ulong id) => Store(new IncarnationFile(_identity.Required, id, _origin));

    private void Store(IncarnationFile content)
    {
        _stored = content;
        _isSaving = true;
        _waitingSince = _platform.Time.GetTimestamp();
        _replica.Background.Run(stopping => _saved = SaveAsync(stopping));
    }

    private async Task SaveAsync(CancellationToken stopping)
    {
        await _stored.WriteAsync(_platform.Disk);
        _isSaving = false;
        if (!stopping.IsCancellationRequested)
            _replica.ScheduleTurn();
    }
}
