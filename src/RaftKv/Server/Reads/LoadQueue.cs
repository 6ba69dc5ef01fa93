using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Loads the cold bytes that the reads of clients have missed. Their connections take turns. Only a few loads run at a
/// time, so a command never queues behind many, and none begins for a client that has left.
/// </summary>
/// <param name="background">Runs the loads. A failed one stops the replica.</param>
/// <param name="time">The node's clock.</param>
/// <param name="patience">If no load ends for so long, all reads give up.</param>
internal sealed class LoadQueue(BackgroundWork background, TimeProvider time, TimeSpan patience)
{
    private const int MostRunning = 4;

    private readonly FairQueue<Load> _waiting = new();
    private readonly List<Load> _running = [];
    private ITimer? _silence;
    private bool _hasGivenUp;

    /// <summary>The number of reads that wait for the disk.</summary>
    public int Count => _waiting.Count + _running.Count;

    /// <summary>Waits until a reader may repeat its step.</summary>
    /// <param name="reads">The reader.</param>
    /// <param name="client">Its client; <see langword="null"/> for the server's own work.</param>
    /// <param name="cancellationToken">Ends the wait without an exception. It must be cancelled on the loop.</param>
    /// <returns>False if the disk hangs or has failed, or the caller has given up.</returns>
    public async ValueTask<bool> TryLoadAsync(ColdReads reads, IClientFlow? client, CancellationToken cancellationToken)
    {
        if (!reads.IsWaiting)
            return true;
        if (_hasGivenUp)
            return false;
        var load = new Load(reads, client);
        using var onCancel = cancellationToken.Register(() => load.TrySetResult(false));
        _waiting.Enqueue(load, client?.Connection);
        if (_running.Count < MostRunning)
            background.Run(_ => RunAsync());
        return await load.Task;
    }

    /// <summary>Ends all waits, and refuses further ones until a load has ended.</summary>
    public void GiveUp()
    {
        _hasGivenUp = true;
        _silence?.Dispose();
        _silence = null;
        _running.ForEach(load => load.TrySetResult(false));
        while (_waiting.TryDequeue(out var load))
            load.TrySetResult(false);
    }

    private async Task RunAsync()
    {
        while (_waiting.TryDequeue(out var load))
        {
            if (load.Task.IsCompleted || load.Client is { IsUnwanted: true })
            {
                load.TrySetResult(false);
                continue;
            }

            _silence ??= time.CreateTimer(_ => GiveUp(), null, patience, Timeout.InfiniteTimeSpan);
            _running.Add(load);
            await load.Reads.LoadAsync();
            _running.Remove(load);
            load.TrySetResult(true);
            NoteProgress();
        }
    }

    private void NoteProgress()
    {
        _hasGivenUp = false;
        _silence?.Change(patience, Timeout.InfiniteTimeSpan);
        if (_running.Count > 0)
            return;
        _silence?.Dispose();
        _silence = null;
    }

    private sealed class Load(ColdReads reads, IClientFlow? client)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public ColdReads Reads => reads;

        public IClientFlow? Client => client;
    }
}
