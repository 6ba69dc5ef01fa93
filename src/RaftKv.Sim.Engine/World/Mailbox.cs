namespace RaftKv.Sim.World;

/// <summary>The handlers and the open requests of one process.</summary>
internal sealed class Mailbox(SimNode node, Scheduler scheduler)
{
    private readonly OrderedDictionary<Type, Func<SimNode, object, Task>> _ofMessages = [];
    private readonly OrderedDictionary<Type, Func<object, Task<object?>?>> _ofRequests = [];
    private readonly Dictionary<long, Action<SimNode, object>> _ofReplies = [];

    /// <summary>Whether a message is a request or a reply, which only a mailbox understands.</summary>
    public static bool IsEnvelope(object message) => message is Request or Reply;

    public static bool IsRequest(object message) => message is Request;

    public static bool IsReply(object message) => message is Reply;

    /// <summary>The user's object in a message.</summary>
    public static object BodyOf(object message) => message switch
    {
        Request request => request.Body,
        Reply reply => reply.Body,
        _ => message,
    };

    /// <summary>The same message with another user's object.</summary>
    public static object WithBody(object message, object body) => message switch
    {
        Request request => request with { Body = body },
        Reply reply => reply with { Body = body },
        _ => body,
    };

    /// <summary>Says which handler a message lacks; null for a reply, which is often later than needed.</summary>
    public static string? DescribeUnhandled(object message) => message switch
    {
        Reply => null,
        Request request => $"ignores the request: this process has not called Serve<{request.Body.GetType().Name}>",
        _ => $"ignores the message: this process has not called On<{message.GetType().Name}>",
    };

    public void On(Type type, Func<SimNode, object, Task> handler) => _ofMessages[type] = handler;

    public void Serve(Type type, Func<object, Task<object?>?> handler) => _ofRequests[type] = handler;

    /// <returns>The replies of the first servers that answer; null after the timeout.</returns>
    public Task<IReadOnlyList<TReply>?> AskAsync<TReply>(
        long number, SimNode[] servers, object body, int needed, TimeSpan timeout)
    {
        foreach (var server in servers)
            node.Send(server, new Request(number, body));
        if (needed == 0)
            return Task.FromResult<IReadOnlyList<TReply>?>([]);

        var replies = new OrderedDictionary<SimNode, TReply>();
        var result = new TaskCompletionSource<IReadOnlyList<TReply>?>();
        var timer = node.Time.CreateTimer(_ => End(null), null, timeout, Timeout.InfiniteTimeSpan);
        _ofReplies.Add(number, (server, reply) =>
        {
            node.Fabric.Requests.NoteReply(body, typeof(TReply), reply);
            if (reply is not TReply && scheduler.Trace.IsRecording)
                scheduler.Remark(
                    node.Loop, TraceKind.Node,
                    $"ignores the reply: its type is {reply.GetType().Name}, and the request waits for "
                    + typeof(TReply).Name);
            if (reply is not TReply wanted || !replies.TryAdd(server, wanted) || replies.Count < needed)
                return;
            timer.Dispose();
            End([.. replies.Values]);
        });
        return result.Task;

        void End(IReadOnlyList<TReply>? outcome)
        {
            if (_ofReplies.Remove(number))
                result.SetResult(outcome);
        }
    }

    /// <returns>False if nothing waits for such a message.</returns>
    public bool TryHandle(SimNode sender, object message)
    {
        switch (message)
        {
            case Reply reply when _ofReplies.TryGetValue(reply.Number, out var receive):
                receive(sender, reply.Body);
                return true;
            case Request request when HandlerOf(request.Body, _ofRequests) is { } serve:
                Answer(sender, request, serve);
                return true;
            case not (Request or Reply) when HandlerOf(message, _ofMessages) is { } handle:
                Handle(sender, message, handle);
                return true;
            default:
                return false;
        }
    }

    /// <summary>The handler of the message's own type, or else the first one of a base type.</summary>
    private static THandler? HandlerOf<THandler>(object message, OrderedDictionary<Type, THandler> handlers)
        where THandler : Delegate =>
        handlers.GetValueOrDefault(message.GetType())
        ?? handlers.FirstOrDefault(handler => handler.Key.IsInstanceOfType(message)).Value;

    /// <summary>Returns no task, so that an exception reaches the node's loop.</summary>
    private static async void Handle(SimNode sender, object message, Func<SimNode, object, Task> handle) =>
        await handle(sender, message);

    /// <inheritdoc cref="Handle"/>
    private async void Answer(SimNode sender, Request request, Func<object, Task<object?>?> serve)
    {
        if (serve(request.Body) is not { } answering || await answering is not { } body)
            return;
        if (body is Task or ValueTask || body.GetType().Name == typeof(ValueTask<>).Name)
            throw new InvalidOperationException(
                $"The handler of {request.Body.GetType().Name} has returned a task as its reply. Make the handler "
                + "async, and await that task.");
        node.Send(sender, new Reply(request.Number, body));
    }

    private sealed record Request(long Number, object Body)
    {
        public override string ToString() => $"request {Number}: {MessageText.Of(Body)}";
    }

    private sealed record Reply(long Number, object Body)
    {
        public override string ToString() => $"reply {Number}: {MessageText.Of(Body)}";
    }
}
