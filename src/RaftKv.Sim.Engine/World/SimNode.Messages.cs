using System.Runtime.CompilerServices;

namespace RaftKv.Sim.World;

// Typed messages and requests, on top of Send. Handlers and open requests belong to the process, so a crash ends them.
public sealed partial class SimNode
{
    private Mailbox? _mailbox;

    /// <summary>Counts across crashes, so that a late reply never fits a request of the next process.</summary>
    private long _requests;

    /// <summary>
    /// Handles the messages of one type that other nodes <see cref="Send"/>, until the process ends. Call it in the
    /// node's program. A message that arrives before that is lost, unless there is a <see cref="MessageHandler"/>.
    /// </summary>
    /// <typeparam name="TMessage">The type, or a base type. A second handler for it replaces the first.</typeparam>
    /// <param name="handler">Gets the sender and the message. An exception counts as unhandled by the node.</param>
    /// <exception cref="InvalidOperationException">The caller does not run on this node's loop.</exception>
    [OverloadResolutionPriority(1)]
    public void On<TMessage>(Func<SimNode, TMessage, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        OwnMailbox(nameof(On)).On(typeof(TMessage), (sender, message) => handler(sender, (TMessage)message));
    }

    /// <inheritdoc cref="On{TMessage}(Func{SimNode, TMessage, Task})"/>
    public void On<TMessage>(Func<SimNode, TMessage, ValueTask> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        On<TMessage>(async (sender, message) => await handler(sender, message));
    }

    /// <inheritdoc cref="On{TMessage}(Func{SimNode, TMessage, Task})"/>
    public void On<TMessage>(Action<SimNode, TMessage> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        On<TMessage>((sender, message) =>
        {
            handler(sender, message);
            return Task.CompletedTask;
        });
    }

    /// <summary>
    /// Answers the requests of one type that other nodes ask, until the process ends. Call it in the node's program.
    /// A request that the network repeats is answered twice.
    /// </summary>
    /// <typeparam name="TRequest">The type, or a base type. A second handler for it replaces the first.</typeparam>
    /// <param name="handler">Returns the reply, or null for none. An exception counts as unhandled by the node.</param>
    /// <exception cref="InvalidOperationException">The caller does not run on this node's loop.</exception>
    public void Serve<TRequest>(Func<TRequest, Task<object?>?> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        OwnMailbox(nameof(Serve)).Serve(typeof(TRequest), request => handler((TRequest)request));
        _fabric.Requests.NoteHandler(this, typeof(TRequest));
    }

    /// <inheritdoc cref="Serve{TRequest}(Func{TRequest, Task{object}})"/>
    public void Serve<TRequest>(Func<TRequest, object?> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        Serve<TRequest>(request => Task.FromResult(handler(request)));
    }

    /// <summary>Sends a request once, and waits for the reply. If this node crashes, the task never ends.</summary>
    /// <typeparam name="TReply">
    /// The type of the reply. Replies of other types are ignored, and a sweep fails if it gets only such replies.
    /// </typeparam>
    /// <param name="server">The node that answers with <c>Serve</c>.</param>
    /// <param name="request">The request. It is not copied, so it must not change.</param>
    /// <param name="timeout">The time to wait, by this node's clock.</param>
    /// <returns>The reply; null after the timeout. Then the request may still take effect.</returns>
    /// <exception cref="InvalidOperationException">The caller does not run on this node's loop.</exception>
    public Task<TReply?> AskAsync<TReply>(SimNode server, object request, TimeSpan timeout)
        where TReply : class
    {
        ArgumentNullException.ThrowIfNull(server);
        return FirstAsync(AskAsync<TReply>([server], request, needed: 1, timeout));

        static async Task<TReply?> FirstAsync(Task<IReadOnlyList<TReply>?> replies) => (await replies)?[0];
    }

    /// <summary>
    /// Sends a request once to each server, and waits until enough of them have replied. Each server counts once. If
    /// this node crashes, the task never ends.
    /// </summary>
    /// <typeparam name="TReply">The type of the replies. Replies of other types are ignored.</typeparam>
    /// <param name="servers">The nodes that answer with <c>Serve</c>. This node may be one of them.</param>
    /// <param name="request">The request. It is not copied, so it must not change.</param>
    /// <param name="needed">The number of replies to wait for.</param>
    /// <param name="timeout">The time to wait, by this node's clock.</param>
    /// <returns>The first replies, as many as needed; null after the timeout.</returns>
    /// <exception cref="InvalidOperationException">The caller does not run on this node's loop.</exception>
    public Task<IReadOnlyList<TReply>?> AskAsync<TReply>(
        IEnumerable<SimNode> servers, object request, int needed, TimeSpan timeout)
        where TReply : class
    {
        ArgumentNullException.ThrowIfNull(servers);
        ArgumentNullException.ThrowIfNull(request);
        SimNode[] asked = [.. servers.Distinct()];
        ArgumentOutOfRangeException.ThrowIfNegative(needed);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(needed, asked.Length);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return OwnMailbox(nameof(AskAsync)).AskAsync<TReply>(++_requests, asked, request, needed, timeout);
    }

    /// <summary>Sends a request once to each server, and waits until more than half of them have replied.</summary>
    /// <inheritdoc cref="AskAsync{TReply}(IEnumerable{SimNode}, object, int, TimeSpan)"/>
    public Task<IReadOnlyList<TReply>?> AskMajorityAsync<TReply>(
        IEnumerable<SimNode> servers, object request, TimeSpan timeout)
        where TReply : class
    {
        ArgumentNullException.ThrowIfNull(servers);
        SimNode[] asked = [.. servers.Distinct()];
        return AskAsync<TReply>(asked, request, needed: (asked.Length / 2) + 1, timeout);
    }

    /// <summary>Gives a message that has arrived to its handler.</summary>
    internal void Receive(SimNode sender, object message)
    {
        if (Mailbox.IsRequest(message))
            _fabric.Requests.NoteRequest(this, Mailbox.BodyOf(message));
        var isHandled = _mailbox?.TryHandle(sender, message) == true;
        if (!Mailbox.IsEnvelope(message))
            _fabric.Requests.NoteMessage(this, message, isHandled || MessageHandler is not null);
        if (isHandled)
            return;
        if (MessageHandler is { } handler && !Mailbox.IsEnvelope(message))
            handler(sender, message);
        else if (_scheduler.Trace.IsRecording && Mailbox.DescribeUnhandled(message) is { } text)
            _scheduler.Remark(_loop, TraceKind.Node, text);
    }

    private Mailbox OwnMailbox(string method) => _loop is { IsCurrent: true }
        ? _mailbox ??= new Mailbox(this, _scheduler)
        : throw new InvalidOperationException(
            $"Call {method} on the loop of {Name}, for example in the program that {nameof(SimWorld.AddNode)} gets. "
            + "Handlers and requests belong to one process, and a crash ends them.");
}
