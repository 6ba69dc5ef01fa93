using System.Text.Json.Serialization;
using RaftKv.Hosting.Protocols;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Hosting;

/// <summary>
/// Runs a protocol that was tested in the simulator on real connections. It sends each message once, and drops one for
/// which it has no connection or no room. Create, use and dispose it on the loop of its platform.
/// </summary>
public sealed class NetworkNode : INode, IDisposable
{
    private readonly NodePlatform _platform;
    private readonly RpcOptions _options;
    private readonly MessageSerializer _serializer;
    private readonly NodeConnections _connections;
    private readonly ThrottledWarnings _dropped;
    private readonly OrderedDictionary<Type, Func<string, object, Task>> _ofMessages = [];
    private readonly OrderedDictionary<Type, Func<object, Task<object?>?>> _ofRequests = [];
    private readonly Dictionary<ulong, Action<string, object>> _ofReplies = [];

    /// <summary>A reply comes over the connection of its request, so it never reaches a later process.</summary>
    private ulong _requests;

    /// <summary>Starts the node. It listens if <paramref name="addresses"/> has its name.</summary>
    /// <param name="platform">The platform of a <see cref="LocalMachine"/>, which also brings TLS.</param>
    /// <param name="name">The node's name. A client needs no address, and can take any other name.</param>
    /// <param name="addresses">The address of each server as HOST:PORT, by its name.</param>
    /// <param name="messages">Lists the type of each message, request and reply.</param>
    /// <param name="options">The limits of messages and connections; null: the defaults.</param>
    /// <param name="listenAddress">The address to bind, such as 0.0.0.0:7001; null: the node's own address.</param>
    /// <exception cref="ArgumentException">A name or an option is invalid.</exception>
    /// <exception cref="FormatException">An address is invalid.</exception>
    /// <exception cref="IOException">
    /// The address cannot be bound, or other machines could reach it without a certificate.
    /// </exception>
    public NetworkNode(
        NodePlatform platform,
        string name,
        IReadOnlyDictionary<string, string> addresses,
        JsonSerializerContext messages,
        RpcOptions? options = null,
        string? listenAddress = null)
    {
        ArgumentNullException.ThrowIfNull(platform);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(addresses);
        (_platform, Name, _options, _serializer) = (platform, name, options ?? new(), new(messages));
        RequireLoop();
        _options.Validate();
        if (addresses.Keys.Append(name).FirstOrDefault(each => !Greeting.IsName(each)) is { } invalid)
            throw new ArgumentException($"'{invalid}' is no name of a node. {Greeting.RuleOfNames}");
        if (listenAddress is not null && !addresses.ContainsKey(name))
            throw new ArgumentException($"{name} has no address, so it does not listen.", nameof(listenAddress));
        foreach (var address in addresses.Values)
            platform.RequireAddress?.Invoke(address);
        _dropped = new(platform.Logging.CreateLogger(NodeConnections.Category), platform.Time, "Dropped a message of");
        _connections = new NodeConnections(
            platform, name, addresses, listenAddress ?? addresses.GetValueOrDefault(name), _options, Receive);
    }

    /// <inheritdoc/>
    public string Name { get; }

    /// <inheritdoc/>
    public void On<TMessage>(Func<string, TMessage, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        RequireLoop();
        _ofMessages[typeof(TMessage)] = (sender, message) => handler(sender, (TMessage)message);
    }

    /// <inheritdoc/>
    public void Serve<TRequest>(Func<TRequest, Task<object?>?> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        RequireLoop();
        _ofRequests[typeof(TRequest)] = request => handler((TRequest)request);
    }

    /// <inheritdoc/>
    public void Send(string receiver, object message)
    {
        RequireLoop();
        _connections.Send(receiver, FrameOf(FrameKind.PeerMessage, 0, message));
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<TReply>?> AskAsync<TReply>(
        IEnumerable<string> servers, object request, int needed, TimeSpan timeout)
        where TReply : class
    {
        RequireLoop();
        List<string> silent = [.. servers.Distinct()];
        ArgumentOutOfRangeException.ThrowIfNegative(needed);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(needed, silent.Count);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        var frame = FrameOf(FrameKind.Request, ++_requests, request);
        foreach (var server in silent)
            _connections.Send(server, frame);
        if (needed == 0)
            return Task.FromResult<IReadOnlyList<TReply>?>([]);

        var (number, replies) = (frame.Number, new List<TReply>());
        var result = new TaskCompletionSource<IReadOnlyList<TReply>?>();
        var timer = _platform.Time.CreateTimer(_ => End(null), null, timeout, Timeout.InfiniteTimeSpan);
        _ofReplies.Add(number, (server, reply) =>
        {
            if (reply is not TReply wanted || !silent.Remove(server))
                return;
            replies.Add(wanted);
            if (replies.Count < needed)
                return;
            timer.Dispose();
            End(replies);
        });
        return result.Task;

        void End(IReadOnlyList<TReply>? outcome)
        {
            if (_ofReplies.Remove(number))
                result.SetResult(outcome);
        }
    }

    /// <summary>Stops listening, and closes all connections. Open requests end at their timeouts.</summary>
    public void Dispose() => _connections.Dispose();

    /// <summary>The handler of the message's own type, or else the first one of a base type.</summary>
    private static THandler? HandlerOf<THandler>(object message, OrderedDictionary<Type, THandler> handlers)
        where THandler : Delegate =>
        handlers.GetValueOrDefault(message.GetType())
        ?? handlers.FirstOrDefault(handler => handler.Key.IsInstanceOfType(message)).Value;

    private OutgoingFrame FrameOf(FrameKind kind, ulong number, object body) =>
        new(kind, number, _serializer.Write(body, _options.MaxBodyBytes));

    private void Receive(ISender sender, in Frame frame)
    {
        object body;
        try
        {
            body = _serializer.Read(frame.Body);
        }
        // A constructor of the message may throw anything, and no peer may end this process.
        catch (Exception problem) when (problem is not OutOfMemoryException)
        {
            _dropped.Add(sender.Name, problem.Message);
            return;
        }

        if (frame.Kind == FrameKind.Response)
            _ofReplies.GetValueOrDefault(frame.Correlation)?.Invoke(sender.Name, body);
        else if (sender.RunningHandlers >= _options.MaxRequestsInFlight)
            _dropped.Add(sender.Name, $"{sender.RunningHandlers} others are being handled (MaxRequestsInFlight)");
        else
            Handle(sender, frame.Kind == FrameKind.Request ? frame.Correlation : null, body);
    }

    /// <summary>Returns no task, so that an exception reaches the node's loop.</summary>
    private async void Handle(ISender sender, ulong? request, object body)
    {
        sender.RunningHandlers++;
        if (request is not { } number)
            await (HandlerOf(body, _ofMessages)?.Invoke(sender.Name, body) ?? Task.CompletedTask);
        else if (HandlerOf(body, _ofRequests)?.Invoke(body) is { } answering && await answering is { } reply)
            Reply(sender, number, reply);
        sender.RunningHandlers--;
    }

    /// <summary>A reply may grow with the state, so one that is too long must not end each server in turn.</summary>
    private void Reply(ISender sender, ulong request, object reply)
    {
        try
        {
            sender.Send(FrameOf(FrameKind.Response, request, reply));
        }
        catch (ArgumentException unfit)
        {
            _dropped.Add(sender.Name, $"its reply cannot be sent. {unfit.Message}");
        }
    }

    private void RequireLoop()
    {
        if (!_platform.Loop.IsCurrent)
            throw new InvalidOperationException(
                $"Use the node {Name} on its loop, for example in {nameof(LocalMachine)}.RunAsync.");
    }
}
