namespace RaftKv.Platform;

/// <summary>
/// The messages of one process of a protocol. The simulator and a real machine both implement this, and promise the
/// same: a message may be lost, late or repeated, and messages may overtake each other. Call it on the node's loop.
/// </summary>
/// <remarks><see cref="NodeExtensions"/> has the short forms.</remarks>
public interface INode
{
    /// <summary>The name by which other nodes reach this one.</summary>
    string Name { get; }

    /// <summary>Handles the messages of one type that other nodes send. One that arrives earlier is lost.</summary>
    /// <typeparam name="TMessage">The type, or a base type. A second handler for it replaces the first.</typeparam>
    /// <param name="handler">Gets the sender's name and the message. An exception ends the process.</param>
#pragma warning disable CA1716 // The simulator's nodes have the same name for it.
    void On<TMessage>(Func<string, TMessage, Task> handler);
#pragma warning restore CA1716

    /// <summary>Answers the requests of one type. A request that the network repeats is answered twice.</summary>
    /// <typeparam name="TRequest">The type, or a base type. A second handler for it replaces the first.</typeparam>
    /// <param name="handler">Returns the reply, or null for none. An exception ends the process.</param>
    void Serve<TRequest>(Func<TRequest, Task<object?>?> handler);

    /// <summary>Sends a copy of a message to the handler of a node, which may be this one.</summary>
    /// <exception cref="ArgumentException">The serializer lacks the type, or the message is too large.</exception>
    void Send(string receiver, object message);

    /// <summary>Sends a request once to each server, and waits until enough have replied. Each counts once.</summary>
    /// <typeparam name="TReply">The type of the replies. Replies of other types are ignored.</typeparam>
    /// <param name="servers">The names of the nodes. This node may be one of them.</param>
    /// <param name="request">The request.</param>
    /// <param name="needed">The number of replies to wait for.</param>
    /// <param name="timeout">The time to wait.</param>
    /// <returns>The first replies; null after the timeout. Then the request may still take effect.</returns>
    /// <exception cref="ArgumentException">The serializer lacks the type, or the request is too large.</exception>
    Task<IReadOnlyList<TReply>?> AskAsync<TReply>(
        IEnumerable<string> servers, object request, int needed, TimeSpan timeout)
        where TReply : class;
}
