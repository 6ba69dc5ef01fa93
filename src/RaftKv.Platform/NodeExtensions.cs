namespace RaftKv.Platform;

/// <summary>The short forms of the methods of <see cref="INode"/>.</summary>
public static class NodeExtensions
{
    /// <summary>Handles the messages of one type with code that does not await.</summary>
    public static void On<TMessage>(this INode node, Action<string, TMessage> handler)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(handler);
        node.On<TMessage>((sender, message) =>
        {
            handler(sender, message);
            return Task.CompletedTask;
        });
    }

    /// <summary>Answers the requests of one type with code that does not await.</summary>
    public static void Serve<TRequest>(this INode node, Func<TRequest, object?> handler)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(handler);
        node.Serve<TRequest>(request => Task.FromResult(handler(request)));
    }

    /// <summary>Sends a request once, and waits for the reply.</summary>
    /// <returns>The reply; null after the timeout. Then the request may still take effect.</returns>
    public static async Task<TReply?> AskAsync<TReply>(this INode node, string server, object request, TimeSpan timeout)
        where TReply : class
    {
        ArgumentNullException.ThrowIfNull(node);
        return (await node.AskAsync<TReply>([server], request, needed: 1, timeout))?[0];
    }

    /// <summary>Sends a request once to each server, and waits until more than half of them have replied.</summary>
    /// <returns>Their replies; null after the timeout. Then the request may still take effect.</returns>
    public static Task<IReadOnlyList<TReply>?> AskMajorityAsync<TReply>(
        this INode node, IEnumerable<string> servers, object request, TimeSpan timeout)
        where TReply : class
    {
        ArgumentNullException.ThrowIfNull(node);
        string[] asked = [.. servers.Distinct()];
        return node.AskAsync<TReply>(asked, request, needed: (asked.Length / 2) + 1, timeout);
    }
}
