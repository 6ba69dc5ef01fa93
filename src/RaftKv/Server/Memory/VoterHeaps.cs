using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Lets a state grow without a voter whose heap its application has filled, if a majority has memory to spare. Such a
/// leader hands over. Such a follower is <em>left behind</em>: it takes no commands until the leader's state fits.
/// </summary>
/// <remarks>
/// A voter that is left behind helps no more than a dead one. So that happens only when the state grows, and only if
/// the majority can go much further. A server that has the heap for itself is never left behind, because only the
/// passing work of clients can fill it. Neither is a shard, whose node has one heap for all of them.
/// </remarks>
internal sealed class VoterHeaps(
    IReplica replica, GroupId group, KvStateMachine machine, MemoryAccount account, MemoryGuard memory,
    HeapMonitor heap, PeerLinks links, NodePlatform platform, bool hasShards) : IRpcService
{
    private readonly MemoryBudget? _budget = hasShards || account.LimitBytes == 0 ? null : account.Budget;

    // The last report of each member with a low ceiling, and the timestamp until which it counts.
    private readonly Dictionary<NodeId, (HeapReport Report, long Until)> _reports = [];

    /// <summary>The memory of the leader's state, from its last notice until this replica has caught up.</summary>
    private long _leadersBytes;

    /// <summary>The size of a store when this leader first met a voter that it has outgrown.</summary>
    private long? _storeBytesAtShortage;

    /// <summary>Whether the state shares its heap with an application. Only then do the members report.</summary>
    public bool AreShared => _budget is not null;

    /// <summary>A voter whose whole heap is nearly full, and that still takes commands.</summary>
    public NodeId? FullVoter => FindVoter(static (heaps, voter) => heaps.HoldsBack(voter));

    /// <summary>A voter that the state has outgrown, and that still takes commands.</summary>
    public NodeId? OutgrownVoter => AreShared ? FindVoter(static (heaps, each) => heaps.IsOutgrown(each)) : null;

    /// <summary>How far the state may grow until it reaches the lowest ceiling that a voter has reported.</summary>
    public long FreeBytes => _reports.Count == 0
        ? long.MaxValue
        : _reports.Keys.Where(member => Raft.Configuration.IsVoter(member) && !IsLeftBehind(member))
            .Min(voter => CeilingOf(voter) - StateBytes) ?? long.MaxValue;

    /// <summary>Why this replica takes no commands; <see langword="null"/> if it takes them.</summary>
    public string? LackOfMemory => IsLeftBehind(Raft.Id)
        ? $"the heap of {Raft.Id.Name} is nearly full, so it takes no commands until the state of "
            + $"{(NeededBytes >> 20) + 1} MiB fits. Shrink the application's own objects or the state, or give that "
            + "process more memory"
        : null;

    private Raft Raft => replica.Raft;

    private long StateBytes => machine.State.Memory.KeysBytes;

    /// <summary>Its own state may exceed the ceiling a little. Otherwise it could never apply the deletions.</summary>
    private long NeededBytes => Math.Max(_leadersBytes, StateBytes - (account.Policy.SpareBytes / 2));

    private long OwnCeilingBytes => account.IsHeapFull ? 0 : _budget!.CeilingOf(StateBytes, account.HostsClass);

    /// <summary>Whether a voter is known to have little memory for the state to grow.</summary>
    public bool IsShort(NodeId voter) =>
        heap.IsFull(voter) || StateBytes + account.Policy.SpareBytes > CeilingOf(voter);

    /// <inheritdoc cref="IReplicaOwner.IsLeftBehind"/>
    public bool IsLeftBehind(NodeId voter) => voter == Raft.Id
        ? _leadersBytes > 0 && Raft.Role != Role.Leader && NeededBytes >= OwnCeilingBytes
        : ReportOf(voter) is { IsLeftBehind: true };

    /// <summary>Lets the state grow without a voter that it has outgrown, if a majority has memory to spare.</summary>
    /// <returns>Whether a follower was left behind.</returns>
    public bool TryOutgrow()
    {
        if (Raft.Role != Role.Leader || OutgrownVoter is not { } voter
            || !VoterPresence.IsMajority(Raft, HasSpareMemory))
            return false;
        if (IsOutgrown(Raft.Id))
        {
            replica.Leadership.TryHandOver(HandOverCause.FullHeap, HasSpareMemory);
            return false;
        }

        LeaveBehind(voter);
        return true;
    }

    /// <summary>Notes a write that may add keys. It leaves no voter behind while the store keeps its size.</summary>
    /// <returns>The voter for whose heap the write must wait; <see langword="null"/> if it need not.</returns>
    public NodeId? JudgeWrite()
    {
        _storeBytesAtShortage = OutgrownVoter is null ? null : _storeBytesAtShortage ?? StateBytes;
        if (FullVoter is not null || StateBytes > _storeBytesAtShortage + account.Policy.SteadyBytes)
            TryOutgrow();
        return FullVoter;
    }

    /// <summary>Tells all voters of a low ceiling, so that the next leader knows it, too. Call it regularly.</summary>
    public void Report()
    {
        if (replica.IsStopped)
            return;
        foreach (var member in _reports.Keys.Where(member => ReportOf(member) is null).ToArray())
            _reports.Remove(member);
        var isLeftBehind = IsLeftBehind(Raft.Id);
        // A replica that applies nothing makes little garbage, so no collection would find the freed memory.
        if (isLeftBehind)
            platform.LiveHeapBytes?.Invoke(true);
        else if (replica.Condition.IsCurrent)
            _leadersBytes = 0;
        if (Raft.Role != Role.Leader)
            _storeBytesAtShortage = null;
        if (!isLeftBehind && !IsShort(Raft.Id) && OwnCeilingBytes >= memory.ShareBytes)
            return;
        foreach (var voter in Raft.Configuration.Members.Select(member => member.Id).Where(IsOtherVoter))
            Send(voter, new HeapReport(OwnCeilingBytes, isLeftBehind));
    }

    public string? OnMessage(in Frame message, Hello sender)
    {
        if (HeapReport.Read(message) is not { } report)
            return $"{sender.From} sent a malformed report of {message.Body.Length} bytes";
        var member = sender.From;
        if (replica.IsStopped || Raft.Configuration.Find(member) is null)
            return null;
        if (report.OutgrownBytes > 0)
        {
            // This replica may not have heard of that leader yet. The present one corrects an outdated size.
            _leadersBytes = report.OutgrownBytes;
            return null;
        }

        // The notice may be on its way, or the member may have restarted and forgotten it.
        var staysBehind = report.IsLeftBehind || (IsLeftBehind(member) && StateBytes >= report.CeilingBytes);
        var lifetime = HeapMonitor.TimeoutsOfReport * replica.ElectionTimeout;
        _reports[member] = (report, Deadline.After(platform.Time, lifetime));
        if (staysBehind && Raft.Role == Role.Leader)
            LeaveBehind(member);
        return null;
    }

    /// <summary>The notice precedes the entries on the same connection.</summary>
    private void LeaveBehind(NodeId voter)
    {
        var (report, until) = _reports[voter];
        _reports[voter] = (report with { IsLeftBehind = true }, until);
        var mostBytes = StateBytes + machine.State.Class.GrowthBytes;
        Send(voter, new HeapReport(OwnCeilingBytes, IsLeftBehind: false, Math.Max(1, mostBytes)));
    }

    private void Send(NodeId voter, HeapReport report) => links.LinkTo(voter, Raft.Configuration)?.Send(report, group);

    private NodeId? FindVoter(Func<VoterHeaps, NodeId, bool> counts)
    {
        foreach (var member in Raft.Configuration.Members)
        {
            if (member.Role != MemberRole.Learner && counts(this, member.Id))
                return member.Id;
        }

        return null;
    }

    private HeapReport? ReportOf(NodeId member) =>
        _reports.TryGetValue(member, out var last) && platform.Time.GetTimestamp() < last.Until ? last.Report : null;

    private long? CeilingOf(NodeId voter) =>
        !AreShared ? null : voter == Raft.Id ? OwnCeilingBytes : ReportOf(voter)?.CeilingBytes;

    private bool IsOtherVoter(NodeId member) => member != Raft.Id && Raft.Configuration.IsVoter(member);

    private bool HoldsBack(NodeId voter) => heap.IsFull(voter) && !IsLeftBehind(voter);

    private bool IsOutgrown(NodeId voter) => StateBytes >= CeilingOf(voter) && !IsLeftBehind(voter);

    /// <summary>A member of the last release reports no ceiling, so its silence says nothing.</summary>
    private bool HasSpareMemory(NodeId voter) => !IsShort(voter) && VoterPresence.IsPresent(Raft, voter)
        && (voter == Raft.Id || links.VersionOf(voter) >= ProtocolVersions.WithHeapReports);
}
