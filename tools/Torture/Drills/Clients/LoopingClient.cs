using System.Collections.Concurrent;

namespace RaftKv.Torture.Drills;

/// <summary>A client in this process, which repeats a round until it is disposed.</summary>
internal abstract class LoopingClient(string name) : DrillClient(name)
{
    private readonly CancellationTokenSource _end = new();
    private readonly ConcurrentQueue<Harm> _harm = new();
    private Task _running = Task.CompletedTask;

    public LoopingClient Start()
    {
        _running = RunAsync(_end.Token);
        return this;
    }

    public override Task<IEnumerable<Harm>> ListHarmAsync() => Task.FromResult<IEnumerable<Harm>>([.. _harm]);

    public override async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _running;
        _end.Dispose();
    }

    protected void Suffer(Harm harm) => _harm.Enqueue(harm);

    protected abstract Task RunRoundAsync(int round, CancellationToken end);

    private async Task RunAsync(CancellationToken end)
    {
        try
        {
            for (var round = 0; ; round++)
                await RunRoundAsync(round, end);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The drill is over.
        }
    }
}
