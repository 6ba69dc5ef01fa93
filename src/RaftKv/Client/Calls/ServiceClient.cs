using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Client;

/// <summary>Calls services of other programs on one node. Use it on the loop of its platform only.</summary>
/// <param name="platform">The loop, clock and network.</param>
/// <param name="clusterId">The cluster's name.</param>
/// <param name="address">The node's address.</param>
/// <param name="options">Settings of the connection; <see langword="null"/>: the defaults.</param>
public sealed class ServiceClient(NodePlatform platform, string clusterId, string address, RpcOptions? options = null)
    : IDisposable
{
    private readonly RpcChannel _channel = new(
        platform, new RpcIdentity(clusterId, NodeId.None), address, NodeId.None, options ?? new RpcOptions());

    /// <summary>Sends a request once and waits for the response.</summary>
    /// <param name="service">The service; see <see cref="Server.RaftNode.Serve"/>.</param>
    /// <param name="group">The group, for services that need one.</param>
    /// <param name="request">The request.</param>
    /// <param name="timeout">How long to wait.</param>
    /// <exception cref="ClerkUnavailableException">The service has not received the request.</exception>
    /// <exception cref="ClerkOutcomeUnknownException">The service may have received the request, or threw.</exception>
    public async Task<ReadOnlyMemory<byte>> CallAsync(
        ServiceId service, GroupId group, ReadOnlyMemory<byte> request, TimeSpan timeout)
    {
        var result = await _channel.CallAsync(new Route(service, group), request, timeout, CancellationToken.None);
        return result.Outcome switch
        {
            RpcOutcome.Replied => result.Body,
            RpcOutcome.Rejected when result.HasServiceRun =>
                throw new ClerkOutcomeUnknownException($"At {address}, {result.Reason}", null),
            RpcOutcome.NotSent or RpcOutcome.Refused or RpcOutcome.Rejected or RpcOutcome.TooLarge =>
                throw new ClerkUnavailableException($"{address} has not received the request: {result.Reason}."),
            _ => throw new ClerkOutcomeUnknownException($"{address} has not responded: {result.Reason}.", null),
        };
    }

    /// <summary>Closes the connection. Calls without a response fail.</summary>
    public void Dispose() => _channel.Dispose();
}
