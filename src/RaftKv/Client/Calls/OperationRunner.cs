using System.Diagnostics;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>
/// Takes an operation of a Clerk to the loop, runs it in the store's group or in its shards, and reports its beginning
/// and its end to the observer and to the trace.
/// </summary>
internal sealed class OperationRunner(
    NodePlatform platform, ClerkOptions options, ClerkLoop loop, GroupClient store, ShardRouter shards)
{
    private long _lastOperation;
    private long _operationsOutsideTraces;
    private int _running;
    private LoopSignal? _allEnded;

    /// <summary>Runs a request from any thread. Invalid arguments throw at once.</summary>
    public Task<KvResult> RunAsync(
        KvRequest request, CancellationToken cancellationToken, ReadOptions? reads = null, TimeSpan? timeout = null)
    {
        ClerkArguments.RequireSendable(request);
        // Only a command of the log has the time that tells how long a lease lives.
        var chosen = request.IsReadOnly && request.Operation != KvOperation.ReadLeases ? reads ?? options.Reads : null;
        var trace = Tracing.IsWanted ? StartSpan(request.Operation)?.WithMethod(request.Method) : null;
        return platform.Loop.IsCurrent
            ? RunOnLoopAsync(request, chosen, timeout, trace, cancellationToken)
            : FromElsewhereAsync(request, chosen, timeout, trace, cancellationToken);
    }

    /// <summary>Waits on the loop until the running operations have reported their ends, or the time is over.</summary>
    public Task WaitForEndsAsync(TimeSpan timeout) => _running == 0
        ? Task.CompletedTask
        : (_allEnded ??= new LoopSignal()).WaitAsync(platform.Time, timeout, CancellationToken.None);

    private Activity? StartSpan(KvOperation operation) =>
        Activity.Current is not null || Interlocked.Increment(ref _operationsOutsideTraces) % options.TraceEvery == 0
            ? Tracing.Start(operation.ToString(), ActivityKind.Client)
            : null;

    private Task<KvResult> FromElsewhereAsync(
        KvRequest request, ReadOptions? reads, TimeSpan? timeout, Activity? trace,
        CancellationToken cancellationToken) =>
        loop.RunAsync(() => RunOnLoopAsync(request, reads, timeout, trace, cancellationToken));

    private Task<KvResult> RunOnLoopAsync(
        KvRequest request, ReadOptions? reads, TimeSpan? timeout, Activity? trace,
        CancellationToken cancellationToken) =>
        RunAsync(
            new ClerkOperation(++_lastOperation, request)
            {
                Consistency = reads?.Consistency ?? ReadConsistency.Log,
                Servers = reads?.Servers,
                Timeout = reads?.Timeout ?? timeout,
                BeganAt = platform.Time.GetTimestamp(),
                Trace = trace,
            },
            cancellationToken);

    private async Task<KvResult> RunAsync(ClerkOperation operation, CancellationToken cancellationToken)
    {
        store.RequireOpen();
        options.Observer?.Invoked(operation);
        // The operation has its span. The connection and the session that it may open serve later callers, too.
        Tracing.LeaveTrace();
        Ending ending;
        _running++;
        try
        {
            if (ClerkArguments.ProblemOfTime(operation.Request) is { } problem)
            {
                ending = ClerkFailures.Rejected(operation.Request, KvResult.Rejected(problem));
            }
            else if (shards.IsSharded)
            {
                ending = await shards.RunAsync(operation, cancellationToken);
            }
            else
            {
                // Only this refusal proves that a write was not applied before the store was converted.
                ending = await store.RunAsync(operation, cancellationToken);
                if (shards.TryLearnMap(ending.Failure))
                    ending = await shards.RunAsync(operation, cancellationToken);
            }
        }
        catch (Exception unforeseen)
        {
            options.Observer?.Unknown(operation, unforeseen.Message);
            throw;
        }
        finally
        {
            // The waiter goes on in a later callback, when the observer has been told.
            if (--_running == 0)
                _allEnded?.Set();
        }

        Assertions.OnLoop(platform.Loop);
        // The message of a failure names the key, which may be a session's id.
        var status = ending.Failure is null ? ActivityStatusCode.Ok : ActivityStatusCode.Error;
        operation.Trace?.SetStatus(status, ending.Failure?.GetType().Name).Stop();
        switch (ending.Failure)
        {
            case null:
                options.Observer?.Completed(operation, ending.Result);
                return ending.Result;
            case ClerkOutcomeUnknownException unknown:
                options.Observer?.Unknown(operation, unknown.Message);
                throw unknown;
            case var failure:
                options.Observer?.Failed(operation, failure.Message);
                throw failure;
        }
    }
}
