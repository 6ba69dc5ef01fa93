using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>One attempt of a write in the <see cref="WriteQueue"/>.</summary>
/// <param name="command">The command as its client sent it.</param>
/// <param name="client">The connection of its client; <see langword="null"/> for a caller in the node.</param>
/// <param name="execute">Takes the command through the checks and gates, and into the log.</param>
internal sealed class WaitingWrite(KvCommand command, RpcReply? client, Func<ValueTask<KvReply>> execute)
{
    private readonly TaskCompletionSource<KvReply> _reply = new();

    public Task<KvReply> Reply => _reply.Task;

    public WriteLane Lane { get; } = WriteLanes.Of(command.Request);

    public long Bytes { get; } = WriteLanes.BytesOf(command.Request);

    /// <summary>The memory for the account. This member's etcd API counts its calls by itself.</summary>
    public long MemoryBytes => client is null && command.Request.IsOfEtcd ? 0 : RpcReply.ObjectsBytes + Bytes;

    /// <summary>What all attempts of the write share; <see langword="null"/> if it is never retried.</summary>
    public RequestKey? Key => command.ClientId == default ? null : RequestKey.Of(command);

    /// <summary>The timestamp at which the wait began.</summary>
    public long QueuedAt { get; set; }

    public bool IsAbandoned => command.IsAbandoned || client is { IsUnwanted: true } or { IsCancelled: true };

    public void Refuse(KvReply reply) => _reply.SetResult(reply);

    /// <summary>Executes the write. An exception reaches its caller, as it does without a wait.</summary>
    /// <param name="wasted">Called if the caller has gone before the reply.</param>
    public async void Execute(Action<WaitingWrite> wasted)
    {
        try
        {
            var reply = await execute();
            if (IsAbandoned)
                wasted(this);
            _reply.SetResult(reply);
        }
        catch (Exception fault)
        {
            _reply.SetException(fault);
        }
    }
}
