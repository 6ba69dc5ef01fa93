using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Faults;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>Holds both ends of an accepted connection to the protocol. Retries would hide most breaches.</summary>
internal sealed class PortTap(NodeMonitor monitor, string remote) : IFrameTap
{
    private readonly Dictionary<ulong, (Route Route, AdministrationRequest? Request)> _unanswered = [];
    private ulong _lastRequest;
    private Welcome _told;

    /// <summary>The dialler's greeting; null until it has arrived.</summary>
    public Hello? Hello { get; private set; }

    /// <summary>The protocol version; 0 until the dialler is welcomed.</summary>
    public int Version { get; private set; }

    /// <summary>The number of requests that have arrived, and have no response yet.</summary>
    public int Unanswered => _unanswered.Count;

    public string Remote => remote;

    private bool IsFaulty => remote == StrangerFaults.HostName;

    public void Receiving(in Frame frame)
    {
        if (frame.Kind == FrameKind.Hello && Hello is null && Hello.TryRead(frame.Body, out var hello, out _))
            Hello = hello;
        else if (frame.Kind == FrameKind.Request && frame.Correlation > _lastRequest)
            NoteRequest(frame);
        else if (frame.Kind == FrameKind.PeerMessage && frame.Route.Service != ServiceId.FullHeap
            && Hello is { From: var from })
            NoteMessage(frame, from);
    }

    public void Sending(in Frame frame)
    {
        if (frame.Kind == FrameKind.HelloReply)
            CheckGreeting(frame);
        else if (!_unanswered.Remove(frame.Correlation, out var asked))
            monitor.Fail($"answers request {frame.Correlation} of {remote}, which is not open");
        else if (frame.Kind == FrameKind.Response && asked.Route.Service.Value < ServiceId.FirstFree)
            CheckResponse(frame, asked.Route.Group, asked.Request);
    }

    public void Closed() => monitor.Connections.Remove(this);

    private void NoteRequest(in Frame frame)
    {
        _lastRequest = frame.Correlation;
        AdministrationRequest? request = null;
        if (frame.Route.Service == ServiceId.Administration
            && AdministrationCodec.TryRead(frame.Body, out request, out _))
            monitor.Administration.Asked(request);
        _unanswered.Add(frame.Correlation, (frame.Route, request));

        // A simulated server of an older release understands everything, so it would not complain.
        if (frame.Route.Service != ServiceId.KeyValue || Version >= ProtocolVersions.WithAllKeys || IsFaulty)
            return;
        CommandCodec.Read(frame.Body, int.MaxValue, out var command);
        if (command?.Request is { IsOfEtcd: true } sent
            && (AllKeysRules.AreNeededBy(sent) || AllKeysRules.PutsLowKey(sent)))
            monitor.Fail($"has protocol {Version}, but {remote} sends it {sent}");
    }

    private void NoteMessage(in Frame frame, NodeId from)
    {
        var before = monitor.ReceivedBytes.GetValueOrDefault(from);
        monitor.ReceivedBytes[from] = before + Frame.HeaderBytes + frame.Body.Length;
        if (IsFaulty || !MessageCodec.TryRead(frame.Body, out var message, out _))
            return;
        if (message.Kind == MessageKind.InstallSnapshot && frame.Route.Group == GroupId.First)
            monitor.Log.Unrestored.Add(message.InstallSnapshot.Snapshot);
        var isTooNew = message.Kind == MessageKind.AppendEntries && message.AppendEntries.TakesNoLease;
        if (isTooNew && Version < ProtocolVersions.WithFastFailover)
            monitor.Fail($"has protocol {Version}, but {remote} sends it {message}");
    }

    private void CheckGreeting(in Frame frame)
    {
        Hello.TryReadReply(frame.Body, out var welcome, out var refusal, out _);
        if (refusal is null && welcome == _told)
            monitor.Fail($"welcomes {remote} again");
        Version = welcome.Version;
        _told = welcome;
        if (Hello is not { } hello || monitor.Server?.Node is not { Founding: not 0 } node)
            return;

        var isForeign = hello.ClusterId != node.Options.ClusterId
            || (hello.Founding != 0 && hello.Founding != node.Founding)
            || (hello.Incarnation != 0 && node.Incarnation != 0 && hello.Incarnation != node.Incarnation)
            || (hello.Expected != NodeId.None && hello.Expected != node.Options.Id);
        var version = Math.Min(hello.Versions.Newest, node.Options.Versions.Newest);
        var expected =
            AsksForFounding(hello) ? new Welcome(version, node.Founding, node.Incarnation) : new(version, 0, 0);
        if (refusal is null && (isForeign || welcome != expected))
            monitor.Fail($"answers {hello} with {welcome}");
        if (refusal is not null && !isForeign && hello.From == NodeId.None && !IsFaulty)
            monitor.Fail($"refuses a client of its own cluster: {refusal}");
        if (hello.ClusterId != node.Options.ClusterId
            && refusal?.Contains($"'{node.Options.ClusterId}'", StringComparison.Ordinal) == true)
            monitor.Fail($"tells a stranger the name of its cluster: {refusal}");
    }

    private static bool AsksForFounding(Hello hello) => hello.From == NodeId.None && hello.Founding == 0;

    private void CheckResponse(in Frame frame, GroupId group, AdministrationRequest? request)
    {
        if (!ReplyCodec.TryRead(frame.Body, out var reply, out var error))
        {
            monitor.Fail($"sends a response that cannot be read: {error}");
            return;
        }

        if (monitor.Server?.Node is not { } node || node.Find(group) is not { IsStopped: false } replica)
            return;
        var namesNodes = node.Founding != 0 || reply.Result.Refusal?.Reason == KvReason.Sharded;
        if (namesNodes && AsksForFounding(Hello!) && _told.Founding == 0)
            monitor.Fail($"answers {remote} before it has told the fingerprint of its cluster");
        if (reply.Status is KvStatus.Rejected or KvStatus.Busy && string.IsNullOrEmpty(reply.Detail))
            monitor.Fail($"answers {remote} with {reply.Status}, but gives no reason");
        if (reply is { Status: KvStatus.NotLeader, Detail: null } && !node.Options.NodesReturn)
            CheckReferral(reply, replica.Raft);
        if (request is not null)
            monitor.Administration.Answered(this, request, reply, replica);
    }

    private void CheckReferral(KvReply reply, Raft raft)
    {
        var members = raft.Configuration.Members.Select(member => member.Address);
        var namesMembers = raft.IsBlank
            ? reply.Members is null
            : reply.Members?.Version == raft.ConfigurationIndex.Value && reply.Members.Addresses.SequenceEqual(members);
        var leader = raft.Configuration.Find(raft.Leader)?.Address;
        if (!namesMembers || (leader is not null && reply.LeaderAddress != leader))
            monitor.Fail($"follows '{leader}' in {raft.Configuration}, but answers {reply}");
    }
}
