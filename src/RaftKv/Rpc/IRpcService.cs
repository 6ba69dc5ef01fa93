using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>A service of a node, such as consensus or the key-value store. Called on the loop.</summary>
internal interface IRpcService
{
    /// <summary>
    /// Handles a request. The response may be sent at any time, once, through <paramref name="reply"/>.
    /// </summary>
    void OnRequest(in Frame request, RpcReply reply) => reply.Reject("this service takes no requests");

    /// <summary>Handles a one-way message from another server.</summary>
    /// <param name="message">The message.</param>
    /// <param name="sender">The sender, as it has introduced itself.</param>
    /// <returns>The problem with the message, which closes the connection; otherwise <see langword="null"/>.</returns>
    string? OnMessage(in Frame message, Hello sender) =>
        $"{sender.From} sent a message to service {message.Route.Service.Value}, which takes none";

    /// <summary>Notes that more of a long message from another server has arrived, but not all of it.</summary>
    /// <param name="begun">The header, and the body so far. Its checksum is not verified yet.</param>
    /// <param name="sender">The sender, as it has introduced itself.</param>
    void OnPartOfMessage(in Frame begun, Hello sender)
    {
    }
}
