using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Maintenance;

/// <summary>The answers of one node to a <see cref="StoreStatus"/>. Use it on the loop.</summary>
internal sealed class NodeAnswers(NodeCalls calls, string address, CancellationToken cancellationToken)
{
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
        var answer = await AskAsync(calls.Options.Group);
        if (answer.Status is not { IsStarting: false } status || calls.Options.Group != GroupId.First)
            return answer;
        Id = status.Id;
        // Only a node with shards has this group. A plain store would count a read of its own group, or deny it.
        var result = await calls.ReadMapAsync(address, ShardMap.ControllerOf(GroupId.First), cancellationToken);
        if (result.Outcome == RpcOutcome.Rejected)
            return answer;
        if (result.Reply is not null)
            result = await calls.ReadMapAsync(address, GroupId.First, cancellationToken);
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
        var result = await calls.AskStatusAsync(address, group, cancellationToken);
        return result.Reply?.Server is { } status ? new ServerAnswer(address, status, null) : Fail(result);
    }

    private ServerAnswer Fail(RpcResult result) =>
        _failure = new ServerAnswer(address, null, AdministrationCalls.FailureOf(result));
}
