using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>
/// Runs the calls of an <see cref="IAsyncStateMachine{TResult}"/> in their order, one at a time. Use it on the loop
/// only. Its tasks complete there, too.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal sealed class MachineCalls(NodePlatform platform)
{
    private readonly Queue<Func<Task>> _waiting = [];
    private readonly CancellationTokenSource _stopping = new();
    private ExceptionDispatchInfo? _failure;

    /// <summary>Raised when a step begins after a pause.</summary>
    public event Action? Began;

    public NodeLoop Loop => platform.Loop;

    public CancellationToken Stopping => _stopping.Token;

    public bool IsClosed { get; private set; }

    /// <summary>Whether a step runs, or waits for its turn.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>False after the stop, and after a failure that may have left the state half changed.</summary>
    public bool IsUsable => !IsClosed && _failure is null;

    /// <summary>Runs a step on the loop when all earlier ones have ended. Later ones wait for its end.</summary>
    public Task<T> EnqueueAsync<T>(Func<Task<T>> step)
    {
        var done = new TaskCompletionSource<T>();
        _waiting.Enqueue(RunAsync);
        if (!IsRunning)
            RunWaiting();
        return done.Task;

        async Task RunAsync()
        {
            try
            {
                done.SetResult(await step());
            }
            catch (Exception failure)
            {
                done.SetException(failure);
            }
        }
    }

    /// <summary>Queues a call of the machine that later calls depend on. If it fails, they fail, too.</summary>
    public Task<T> EnqueueChangeAsync<T>(Func<Task<T>> call) => EnqueueAsync(() =>
    {
        _failure?.Throw();
        ObjectDisposedException.ThrowIf(IsClosed, this);
        return RunOrFailAsync(call);
    });

    /// <summary>Like <see cref="RunOffLoopAsync"/>, but an exception also fails all later calls.</summary>
    public async Task<T> RunOrFailAsync<T>(Func<Task<T>> call)
    {
        try
        {
            return await RunOffLoopAsync(call);
        }
        catch (Exception failure)
        {
            _failure ??= ExceptionDispatchInfo.Capture(failure);
            throw;
        }
    }

    /// <summary>Runs the user's code at once, where it cannot block the loop.</summary>
    public async Task<T> RunOffLoopAsync<T>(Func<Task<T>> call)
    {
        if (platform.RunOffLoop is not { } run)
            return await call();
        T result = default!;
        await run(async () => result = await call());
        return result;
    }

    /// <summary>Completes something that the user's code waits for.</summary>
    public void Wake(Action complete)
    {
        if (platform.RunOffLoop is { } run)
        {
            _ = run(() =>
            {
                complete();
                return Task.CompletedTask;
            });
            return;
        }

        // Under the loop's context, code that has not captured it would continue on the thread pool. That would take
        // Stream.CopyToAsync out of the simulation.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            complete();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    /// <summary>Cancels the running call. No further call of the machine begins.</summary>
    public void Close()
    {
        if (IsClosed)
            return;
        IsClosed = true;
        Wake(_stopping.Cancel);
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void RunWaiting()
    {
        IsRunning = true;
        Began?.Invoke();
        while (_waiting.TryDequeue(out var next))
            await next();
        IsRunning = false;
    }
}
