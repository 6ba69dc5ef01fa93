using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// A channel from a Clerk inside a node to the node's own server. Commands are calls on the loop, without a connection.
/// </summary>
/// <param name="platform">The node's platform.</param>
/// <param name="server">Executes a command.</param>
/// <param name="connection">A connection to the same server, for the rare requests of administrators.</param>
/// <param name="progress">Says whether the commands at the server are worth waiting for.</param>
internal sealed class LocalChannel(
    NodePlatform platform, Func<KvCommand, ValueTask<KvReply>> server, IKvChannel connection,
    Func<RequestState>? progress = null) : IKvChannel
{
    private readonly LocalCalls _calls = new(platform, progress);

    public bool IsOpen => true;

    public Task<RpcResult> CallAsync(KvCommand command, CallTimeout timeout, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromResult(RpcResult.Failed(RpcOutcome.NotSent, "cancelled before it was sent"));
        command.IsAbandoned = false;
        return _calls.WaitAsync(command, server(command), timeout, cancellationToken);
    }

    public Task<RpcResult> CallAsync(
        AdministrationRequest request, CallTimeout timeout, CancellationToken cancellationToken) =>
        connection.CallAsync(request, timeout, cancellationToken);

    // The node's own server ends its commands when it learns of another leader.
    public void AbandonCommands()
    {
    }

    public void Dispose()
    {
        connection.Dispose();
        _calls.Dispose();
    }
}
