using System.Diagnostics.CodeAnalysis;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Decodes long JSON requests one at a time, on a thread of their own. Each takes tens of milliseconds, and the pool
/// may have only one thread for each core, so all other calls would wait behind a few of them.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds no resource.")]
internal sealed class LongDecoding
{
    /// <summary>A shorter request takes at most a few milliseconds.</summary>
    public const int LeastBytes = 64 * 1024;

    private readonly SemaphoreSlim _permit = new(1);

    public async Task<T> RunAsync<T>(Func<T> decode)
    {
        await _permit.WaitAsync();
        try
        {
            return await Task.Factory.StartNew(
                decode, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        finally
        {
            _permit.Release();
        }
    }
}
