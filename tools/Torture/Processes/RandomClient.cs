using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Torture.Processes;

/// <summary>A Clerk that reads and writes a few keys at random, one operation at a time.</summary>
/// <param name="id">Tells its values from those of others.</param>
/// <param name="endpoints">The servers it begins with.</param>
/// <param name="observer">Records what it does.</param>
/// <param name="keys">What the names of its keys begin with.</param>
internal sealed class RandomClient(int id, string endpoints, IClerkObserver observer, string keys = "key") : IDisposable
{
    /// <summary>How many keys it uses.</summary>
    public const int Keys = 4;

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);
    private readonly string[] _servers = endpoints.Split(',');
    private readonly Random _random = new(id);
    private volatile CancellationTokenSource _operation = new();

    /// <summary>How its reads are answered.</summary>
    public ReadOptions Reads { get; init; } = ReadOptions.Default;

    /// <summary>Cancels the operation that is under way.</summary>
    public void GiveUp() => _operation.Cancel();

    public void Dispose() => _operation.Dispose();

    /// <summary>Works until it is told to stop, and completes the last operation.</summary>
    public async Task WorkAsync(CancellationToken cancellationToken)
    {
        await using var clerk = RaftKvClient.Connect(RaftKvClient.Options(endpoints) with
        {
            OperationTimeout = Timeout.InfiniteTimeSpan,
            Observer = observer,
            Reads = Reads,
        });
        for (var number = 0; !cancellationToken.IsCancellationRequested; number++)
        {
            try
            {
                await OperateAsync(clerk, $"{keys}{_random.Next(Keys)}", $"{id}.{number} ");
                await Task.Delay(_pause, CancellationToken.None);
            }
            catch (Exception exception) when (exception is OperationCanceledException or ClerkOutcomeUnknownException)
            {
                // The history has it.
                _operation.Dispose();
                _operation = new();
            }
        }
    }

    private async Task OperateAsync(Clerk clerk, string key, string value)
    {
        switch (_random.Next(6))
        {
            case 0:
                await clerk.PutAsync(key, value, _operation.Token);
                break;
            case 1:
                await clerk.AppendAsync(key, value, _operation.Token);
                break;
            case 2 or 3:
                // These servers may all have left the cluster, so the read does not wait for ever.
                using (var patience = CancellationTokenSource.CreateLinkedTokenSource(_operation.Token))
                {
                    patience.CancelAfter(_patience);
                    await clerk.ReadAsync(KvRequest.Get(key), Reads with { Servers = _servers }, patience.Token);
                }

                break;
            default:
                await clerk.GetAsync(key, _operation.Token);
                break;
        }
    }
}
