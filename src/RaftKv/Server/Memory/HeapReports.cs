using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Exchanges the members' ceilings, and the leader's notices to those that it leaves behind.</summary>
internal sealed class HeapReports(
    IReplica replica, GroupId group, KvStateMachine machine, OwnCeiling own, MemoryGuard memory, PeerLinks links,
    NodePlatform platform) : IRpcService
{
    private Raft Raft => replica.Raft;

    private MemberColumn<HeapReport> Ceilings => replica.Members.Ceiling;

    /// <summary>Tells all voters of a low ceiling, so that the next leader knows it, too. Call it regularly.</summary>
    public void Report()
    {
        if (replica.IsStopped)
            return;
        var isLeftBehind = own.IsLeftBehind;
        // A replica that applies nothing makes little garbage, so no collection would find the freed memory.
        if (isLeftBehind)
            platform.LiveHeapBytes?.Invoke(true);
        else if (replica.Condition.IsCurrent)
            own.LeadersBytes = 0;
        if (!isLeftBehind && !own.IsNear(own.Bytes) && own.Bytes >= memory.ShareBytes)
            return;
        foreach (var voter in Raft.Configuration.Members.Select(member => member.Id).Where(IsOtherVoter))
            Send(voter, new HeapReport(own.Bytes, isLeftBehind));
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
            own.LeadersBytes = report.OutgrownBytes;
            return null;
        }

        // The notice may be on its way, or the member may have restarted and forgotten it.
        var staysBehind = report.IsLeftBehind
            || (Ceilings[member] is { Value.IsLeftBehind: true } && own.StateBytes >= report.CeilingBytes);
        Ceilings.Note(member, report, replica.ElectionTimeout);
        if (staysBehind && Raft.Role == Role.Leader)
            LeaveBehind(member);
        return null;
    }

    /// <summary>The notice precedes the entries on the same connection.</summary>
    public void LeaveBehind(NodeId voter)
    {
        Ceilings.Amend(voter, static report => report with { IsLeftBehind = true });
        var mostBytes = own.StateBytes + machine.State.Class.GrowthBytes;
        Send(voter, new HeapReport(own.Bytes, IsLeftBehind: false, Math.Max(1, mostBytes)));
    }

    private void Send(NodeId voter, HeapReport report) => links.LinkTo(voter, Raft.Configuration)?.Send(report, group);

    private bool IsOtherVoter(NodeId member) => member != Raft.Id && Raft.Configuration.IsVoter(member);
}
