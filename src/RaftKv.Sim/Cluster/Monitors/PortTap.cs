using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>Holds both ends of an accepted connection to the protocol. Retries would hide most breaches.</summary>
internal sealed class PortTap(SimWorld world, Machine machine, string remote) : IFrameTap
{
    public const string Property = "a node keeps to its protocol";

    private readonly Dictionary<ulong, Route> _unanswered = [];
    private ulong _lastRequest;

    // The dialler's greeting, and the last answer to it.
    private Hello? _hello;
    private Welcome _told;

    private bool IsFaulty => remote == StrangerFaults.HostName;

    public void Receiving(in Frame frame)
    {
        if (frame.Kind == FrameKind.Hello && _hello is null && Hello.TryRead(frame.Body, out var hello, out _))
            _hello = hello;
        else if (frame.Kind == FrameKind.Request && frame.Correlation > _lastRequest)
            _unanswered.Add(_lastRequest = frame.Correlation, frame.Route);
    }

    public void Sending(in Frame frame)
    {
        if (frame.Kind == FrameKind.HelloReply)
            CheckGreeting(frame);
        else if (frame.Kind == FrameKind.Progress)
            CheckReport(frame);
        else if (!_unanswered.Remove(frame.Correlation, out var route))
            Fail($"answers request {frame.Correlation} of {remote}, which is not open");
        else if (frame.Kind == FrameKind.Response && route.Service.Value < ServiceId.FirstFree
            && route.Service != ServiceId.ShardLoads)
            CheckResponse(frame, route.Group);
    }

    private void CheckReport(in Frame frame)
    {
        if (_hello!.ProgressInterval == TimeSpan.Zero)
            Fail($"reports progress to {remote}, which has not asked for that");
        else if (!ProgressReport.TryRead(frame.Body, out var report, out var error))
            Fail($"sends a report that cannot be read: {error}");
        else if (!report.Advancing.Concat(report.Following).All(_unanswered.ContainsKey))
            Fail($"reports progress to {remote} for a request that is not open");
    }

    private void CheckGreeting(in Frame frame)
    {
        Hello.TryReadReply(frame.Body, out var welcome, out var refusal, out _);
        if (refusal is null && welcome == _told)
            Fail($"welcomes {remote} again");
        _told = welcome;
        if (_hello is not { } hello || machine.Server?.Node is not { Founding: not 0 } node)
            return;

        var isForeign = hello.ClusterId != node.Options.ClusterId
            || (hello.Founding != 0 && hello.Founding != node.Founding)
            || (hello.Incarnation != 0 && node.Incarnation != 0 && hello.Incarnation != node.Incarnation)
            || (hello.Expected != NodeId.None && hello.Expected != node.Options.Id);
        if (refusal is null && isForeign)
            Fail($"answers {hello} with {welcome}");
        if (refusal is not null && !isForeign && hello.From == NodeId.None && !IsFaulty)
            Fail($"refuses a client of its own cluster: {refusal}");
        if (hello.ClusterId != node.Options.ClusterId
            && refusal?.Contains($"'{node.Options.ClusterId}'", StringComparison.Ordinal) == true)
            Fail($"tells a node of another cluster the name of its cluster: {refusal}");
    }

    private static bool AsksForFounding(Hello hello) => hello.From == NodeId.None && hello.Founding == 0;

    private void CheckResponse(in Frame frame, GroupId group)
    {
        if (!ReplyCodec.TryRead(frame.Body, out var reply, out var error))
        {
            Fail($"sends a response that cannot be read: {error}");
            return;
        }

        if (machine.Server?.Node is not { } node || node.Find(group) is not { IsStopped: false })
            return;
        // A network that loses single messages of a connection may have brought this node a map without its welcome.
        var wasTold = world.Network.Options.Mode != DeliveryMode.Adversarial || node.Rpc.NamedCluster.Founding != 0;
        var namesNodes = node.Founding != 0 || (reply.Result.Refusal?.Reason == KvReason.Sharded && wasTold);
        if (namesNodes && AsksForFounding(_hello!) && _told.Founding == 0)
            Fail($"answers {remote} before it has told the fingerprint of its cluster");
        if (reply.Status is KvStatus.Rejected or KvStatus.Busy && string.IsNullOrEmpty(reply.Detail))
            Fail($"answers {remote} with {reply.Status}, but gives no reason");
    }

    private void Fail(string problem) => world.Fail(Property, $"{machine.Address} {problem}");
}
