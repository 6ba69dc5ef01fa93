using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>
/// Calls the methods of a replicated class. It finds the leader and retries, and a command is never applied twice. Any
/// thread may call it, and calls may run concurrently.
/// </summary>
/// <remarks>
/// A call throws the exceptions of the <see cref="Clerk"/>, with the same meaning. <see cref="KvRejectedException"/>
/// also says that a server does not know the call, that the memory is full, or that a query of a class without a
/// version has thrown.
/// </remarks>
/// <typeparam name="T">The class.</typeparam>
public sealed class ReplicatedClient<T>
    where T : class
{
    /// <summary>A waiting client asks again after this time, and so notices a server that hangs.</summary>
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(5);

    private static ReplicatedClass? _known;

    private readonly Clerk _clerk;
    private readonly CallSender _calls;
    private readonly ReplicatedClass _class;

    /// <summary>Creates a client.</summary>
    /// <param name="clerk">A Clerk of the servers that host the class. The caller disposes it.</param>
    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    public ReplicatedClient(Clerk clerk)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        _clerk = clerk;
        _class = _known ??= new ReplicatedClass(typeof(T));
        _calls = new CallSender(_class, clerk.ExecuteAsync);
    }

    /// <summary>The server in this program, and then the others; <see langword="null"/> if it has none.</summary>
    internal IReadOnlyList<string>? LocalServer { get; init; }

    /// <summary>Ends the open waits when the program begins to stop. Its web server would wait for them.</summary>
    internal CancellationToken Stopping { get; init; }

    /// <summary>Runs a command or a query on the servers, and returns its result.</summary>
    /// <param name="call">
    /// One call of a public method, such as <c>shop => shop.Buy(item, DateTime.UtcNow)</c>. The arguments are evaluated
    /// here, once, so they may use the clock and random numbers.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="CommandRefusedException">The method has refused the call.</exception>
    /// <exception cref="MethodFailedException">The method has thrown another exception.</exception>
    /// <exception cref="ArgumentException">The expression has another form.</exception>
    /// <exception cref="NotSupportedException">An argument cannot be stored; nothing was sent.</exception>
    /// <exception cref="InvalidOperationException">The method has run, but its result exceeds 1 MiB.</exception>
    /// <exception cref="InvalidDataException">The method has run, but this code cannot read its result.</exception>
    public async Task<TResult> CallAsync<TResult>(
        Expression<Func<T, TResult>> call, CancellationToken cancellationToken = default) =>
        (TResult)(await SendAsync(call, cancellationToken).OnLoopOrPool())!;

    /// <summary>Runs a command without a result on the servers.</summary>
    /// <inheritdoc cref="CallAsync{TResult}"/>
    public Task CallAsync(Expression<Action<T>> call, CancellationToken cancellationToken = default) =>
        SendAsync(call, cancellationToken);

    /// <summary>
    /// Runs a command once for an idempotency key, whichever process calls. A further call with that key gets the first
    /// result, refusal or failure, and changes nothing. The class needs <see cref="IdempotencyKeysAttribute"/>.
    /// </summary>
    /// <param name="key">Any text. It belongs to the method, and to the client's name if that has one.</param>
    /// <param name="call">One call of a command. Each repetition must have the same arguments.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="CommandRefusedException">
    /// The method has refused the first call, or that call had other arguments.
    /// </exception>
    /// <exception cref="MethodFailedException">The method has thrown another exception.</exception>
    /// <exception cref="ArgumentException">
    /// The key is blank or has half of a surrogate pair, or the expression is no call of a command.
    /// </exception>
    public async Task<TResult> CallOnceAsync<TResult>(
        string key, Expression<Func<T, TResult>> call, CancellationToken cancellationToken = default) =>
        (TResult)(await SendOnceAsync(key, call, cancellationToken).OnLoopOrPool())!;

    /// <summary>Runs a command without a result once for an idempotency key.</summary>
    /// <inheritdoc cref="CallOnceAsync{TResult}"/>
    public Task CallOnceAsync(string key, Expression<Action<T>> call, CancellationToken cancellationToken = default) =>
        SendOnceAsync(key, call, cancellationToken);

    /// <summary>
    /// Runs a query on one server, without asking the others. The answer may be old by any time. The client that a host
    /// provides asks its own server.
    /// </summary>
    /// <inheritdoc cref="CallAsync{TResult}"/>
    public async Task<TResult> QueryStaleAsync<TResult>(
        Expression<Func<T, TResult>> call, CancellationToken cancellationToken = default)
    {
        var (method, arguments) = ParseQuery(call);
        var reads = new ReadOptions { Consistency = ReadConsistency.Stale, Servers = LocalServer };
        var sender = new CallSender(_class, (request, token) => _clerk.ReadAsync(request, reads, token));
        var result = await sender.SendAsync(method, arguments, cancellationToken).OnLoopOrPool();
        return (TResult)method.ValueOf(result, _class.Rules)!;
    }

    /// <summary>Waits until a query is true. It may be false again when the caller goes on.</summary>
    /// <inheritdoc cref="WatchAsync{TResult}"/>
    /// <exception cref="OperationCanceledException">The token is canceled, or the host begins to stop.</exception>
    public async Task WaitUntilAsync(Expression<Func<T, bool>> query, CancellationToken cancellationToken = default)
    {
        await foreach (var isTrue in WatchAsync(query, cancellationToken).OnLoopOrPool())
        {
            if (isTrue)
                return;
        }

        throw new OperationCanceledException("The program is stopping.", Stopping);
    }

    /// <summary>
    /// Gives the result of a query, and again when it has changed. It may skip results that do not last. Waiting writes
    /// nothing to the log, and goes on after a failover. With the client that a host provides, the sequence ends when
    /// that host begins to stop.
    /// </summary>
    /// <param name="query">One call of a query of a class with a version. Its arguments are evaluated once.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="ClerkUnavailableException">No server has answered within the Clerk's timeout.</exception>
    public async IAsyncEnumerable<TResult> WatchAsync<TResult>(
        Expression<Func<T, TResult>> query, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var (method, arguments) = ParseQuery(query);
        if (_class.Schema is null)
            throw new NotSupportedException($"{_class.Name} needs a [ClassVersion] before callers can wait for it.");
        KvResult? known = null;
        var sender = new CallSender(
            _class, (request, token) => _clerk.ExecuteAsync(WaitingQuery.Of(request, known, _longestWait), token));
        // A service may still begin to wait while it stops.
        var stopping = Stopping.IsCancellationRequested ? CancellationToken.None : Stopping;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, stopping);
        while (true)
        {
            KvResult result;
            try
            {
                result = await sender.SendAsync(method, arguments, ending.Token).OnLoopOrPool();
            }
            catch (Exception end)
                when (ending.IsCancellationRequested && end is (OperationCanceledException or ObjectDisposedException))
            {
                // A host that stops quickly disposes its Clerk before the wait has noticed the cancellation.
                cancellationToken.ThrowIfCancellationRequested();
                yield break;
            }

            if (known is { } former && WaitingQuery.HashOf(former) == WaitingQuery.HashOf(result))
                continue;
            known = result;
            yield return (TResult)method.ValueOf(result, _class.Rules)!;
        }
    }

    private (ClassMethod Method, object?[] Arguments) ParseQuery(LambdaExpression call)
    {
        ArgumentNullException.ThrowIfNull(call);
        var (method, arguments) = _class.Parse(call);
        return method.IsQuery
            ? (method, [.. arguments.Select(CallExpressions.Evaluate)])
            : throw new ArgumentException($"{method} is a command, not a [Query].", nameof(call));
    }

    private async Task<object?> SendOnceAsync(string key, LambdaExpression call, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(key);
        ArgumentNullException.ThrowIfNull(call);
        var (method, arguments) = _class.Parse(call);
        if (method.IsQuery)
            throw new ArgumentException($"{method} is a [Query], which needs no key.", nameof(call));
        object?[] values = [.. arguments.Select(CallExpressions.Evaluate)];
        var sender = new CallSender(
            _class,
            (request, token) => _clerk.ExecuteAsync(request.IsReadOnly ? request : KeyedCalls.Of(request, key), token));
        return method.ValueOf(await sender.SendAsync(method, values, cancellationToken).OnLoopOrPool(), _class.Rules);
    }

    private async Task<object?> SendAsync(LambdaExpression call, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(call);
        var (method, arguments) = _class.Parse(call);
        object?[] values = [.. arguments.Select(CallExpressions.Evaluate)];
        var result = await _calls.SendAsync(method, values, cancellationToken).OnLoopOrPool();
        return method.ValueOf(result, _class.Rules);
    }
}
