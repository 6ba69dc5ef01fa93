using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Maintenance;

/// <summary>Asks one node about its groups, over one connection and without retries. Use it on the loop.</summary>
internal sealed class AskedNode(Clerk clerk, string address, CancellationToken cancellationToken) : IDisposable
{
    private static readonly KvCommand _readMap = new(KvRequest.Get(ShardMap.Key), default, new(1), new(1))
    {
        Consistency = ReadConsistency.Stale,
    };

    private readonly RpcChannel _channel = clerk.Dial(address);

    // A node that has failed once gets no further question, because each could cost a whole timeout.
    private ServerAnswer? _failure;

    public string Address => address;

    /// <summary>The id with which the node has answered.</summary>
    public NodeId Id { get; private set; }

    /// <summary>Whether the node belongs to a store with shards.</summary>
    public bool HasShards { get; private set; }

    /// <summary>The newest map that the node knows.</summary>
    public ShardMap? Map { get; private set; }

    /// <summary>Asks for the status in the Clerk's group. If that is the first one, also asks for the map.</summary>
    public async Task<ServerAnswer> BeginAsync()
    {
        var answer = await AskAsync(clerk.Group);
        if (answer.Status is not { IsStarting: false } status || clerk.Group != GroupId.First)
            return answer;
        Id = status.Id;
        // Only a node with shards has this group. A plain store would count a read of its own group, or deny it.
        var result = await ReadMapAsync(ShardMap.ControllerOf(GroupId.First));
        if (result.Outcome == RpcOutcome.Rejected)
            return answer;
        if (result.Reply is not null)
            result = await ReadMapAsync(GroupId.First);
        if (result.Reply is not { } reply)
            return result.Outcome == RpcOutcome.Rejected ? answer : Fail(result);
        if (reply.Result.Refusal?.Reason == KvReason.Sharded && reply.Value is { } bytes)
            Map = ShardMap.Decode(bytes);
        HasShards = Map is not null || reply.Status == KvStatus.NotLeader;
        return answer;
    }

    /// <summary>Asks for the status in a group. A node that does not run the group says that it is starting.</summary>
    public async Task<ServerAnswer> AskAsync(GroupId group)
    {
        if (_failure is not null)
            return _failure;
        var result = await _channel.CallAsync(group, new StatusRequest(), clerk.AttemptTimeout, cancellationToken);
        return result.Reply?.Server is { } status ? new ServerAnswer(address, status, null) : Fail(result);
    }

    /// <summary>Whether the node has started, and lacks the group that every node with shards has.</summary>
    public async Task<bool> IsPlainAsync()
    {
        if (await AskAsync(GroupId.First) is not { Status.IsStarting: false })
            return false;
        var result = await ReadMapAsync(ShardMap.ControllerOf(GroupId.First));
        return result.Outcome == RpcOutcome.Rejected;
    }

    public void Dispose() => _channel.Dispose();

    private Task<RpcResult> ReadMapAsync(GroupId group) =>
        _channel.CallAsync(group, _readMap, clerk.AttemptTimeout, cancellationToken);

    private ServerAnswer Fail(RpcResult result) =>
        _failure = new ServerAnswer(address, null, AdministrationCalls.FailureOf(result));
}
