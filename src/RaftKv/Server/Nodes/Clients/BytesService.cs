using System.ComponentModel;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Answers a request to a service of another program. Called on the node's loop.</summary>
/// <param name="group">The group that the client has named.</param>
/// <param name="request">The request.</param>
/// <returns>The response.</returns>
[EditorBrowsable(EditorBrowsableState.Never)]
public delegate Task<ReadOnlyMemory<byte>> AnswerRequest(GroupId group, ReadOnlyMemory<byte> request);

/// <summary>A service whose requests and responses are any bytes. An exception fails its own call only.</summary>
internal sealed class BytesService(AnswerRequest answer, NodePlatform platform) : IRpcService
{
    private const int LongestMessage = 500;

    private readonly ThrottledWarnings _failures =
        new(platform.Logging.CreateLogger("RaftKv.Node"), platform.Time, "A service has failed for");

    public void OnRequest(in Frame request, RpcReply reply) =>
        Answer(request.Route.Group, request.Body.ToArray(), reply);

    /// <summary>The client learns what is wrong with its request, but none of the server's other details.</summary>
    private static string DescribeForClient(Exception failure) =>
        failure is ArgumentException or FormatException or InvalidDataException
            ? failure.Message[..Math.Min(failure.Message.Length, LongestMessage)]
            : $"{failure.GetType().Name}; see the server's log";

    // async void, so that a fault of the node itself reaches the loop and is not lost in a task.
    private async void Answer(GroupId group, byte[] request, RpcReply reply)
    {
        var client = reply.Client;
        ReadOnlyMemory<byte> response;
        try
        {
            response = await answer(group, request);
        }
        catch (Exception failure) when (failure is not (InvariantViolationException or OutOfMemoryException))
        {
            _failures.Add(client, $"{failure}");
            var reason = $"the service has failed: {DescribeForClient(failure)}";
            reply.Reject(new RequestRejection(reason) { HasRun = true });
            return;
        }

        reply.Send(response);
    }
}
