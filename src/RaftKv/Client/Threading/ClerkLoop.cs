using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>Brings the calls of any thread to the loop on which a Clerk runs.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal sealed class ClerkLoop(NodePlatform platform)
{
    private readonly CancellationTokenSource _ended = new();

    /// <summary>Ends the calls that were posted when the loop stopped. They will never run.</summary>
    public void EndPostedCalls() => _ended.Cancel();

    /// <summary>Runs an action on the loop, and keeps the operations that it begins in the caller's trace.</summary>
    public Task<T> RunInTraceAsync<T>(Func<Task<T>> run)
    {
        if (platform.Loop.IsCurrent || Activity.Current is not { } caller)
            return RunAsync(run);
        // The loop gets its own context back when this async lambda first waits.
        return RunAsync(async () =>
        {
            Activity.Current = caller;
            return await run();
        });
    }

    /// <summary>
    /// Runs an action on the loop, at once if the caller is there. The caller resumes in its own context.
    /// </summary>
    public Task<T> RunAsync<T>(Func<Task<T>> run)
    {
        ObjectDisposedException.ThrowIf(platform.Loop.IsStopped, typeof(Clerk));
        if (platform.Loop.IsCurrent)
            return run();
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ended = _ended.Token.UnsafeRegister(
            _ => completion.TrySetException(new ObjectDisposedException(nameof(Clerk))), null);
        platform.Loop.Post(
            async void (_) =>
            {
                try
                {
                    completion.TrySetResult(await run());
                }
                catch (OperationCanceledException exception)
                {
                    completion.TrySetCanceled(exception.CancellationToken);
                }
                catch (Exception exception)
                {
                    completion.TrySetException(exception);
                }
                finally
                {
                    ended.Dispose();
                }
            },
            null);
        return completion.Task;
    }
}
