using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Rpc;

/// <summary>A connection to one server. Use it on the loop only.</summary>
internal interface IKvChannel : IDisposable
{
    /// <summary>Whether the server has welcomed the Clerk and the connection is still open.</summary>
    bool IsOpen { get; }

    /// <summary>How long the last connection took from the dial to the welcome; zero if there was none.</summary>
    TimeSpan TimeToOpen => TimeSpan.Zero;

    /// <summary>
    /// Sends a command once. Waits for the response, the end of the connection, the cancellation or
    /// <paramref name="timeout"/>. A failure is a result, not an exception.
    /// </summary>
    Task<RpcResult> CallAsync(KvCommand command, CallTimeout timeout, CancellationToken cancellationToken);

    /// <summary>Sends an administrator's request once, like a command.</summary>
    Task<RpcResult> CallAsync(
        AdministrationRequest request, CallTimeout timeout, CancellationToken cancellationToken);

    /// <summary>Whether long requests have lately advanced here, and the server is the member at an address.</summary>
    bool CarriesBulkTo(string member, TimeSpan within) => false;

    /// <summary>Ends the commands without a response as if they had timed out, because another server leads.</summary>
    void AbandonCommands();
}
