using RaftKv.Client;
using RaftKv.Fixtures.Processes;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Node.Commands;
using RaftKv.Torture.Processes;

namespace RaftKv.Torture;

/// <summary>
/// Clients that use keys of this round only. So the history and its check stay small, however long the whole run is.
/// </summary>
internal sealed class Round(int number, TestedCluster cluster) : IAsyncDisposable
{
    private const int Clients = 6;
    private readonly CancellationTokenSource _stop = new();
    private readonly ClerkHistory _history = new();
    private RandomClient[] _clients = [];
    private Task _work = Task.CompletedTask;

    private string Prefix => $"r{number}.";

    /// <summary>Starts the clients.</summary>
    public void Start()
    {
        var reads = cluster.LeaseReads ? new ReadOptions { Consistency = ReadConsistency.Lease } : ReadOptions.Default;
        _clients = [.. Enumerable.Range(1, Clients).Select(
            id => new RandomClient(id, cluster.Endpoints, _history.Observer(id), Prefix) { Reads = reads })];
        _work = Task.WhenAll(_clients.Select(client => Task.Run(() => client.WorkAsync(_stop.Token))));
    }

    /// <summary>Lets one client lose patience, so that the outcome of its operation is unknown.</summary>
    public void GiveUp(Random random) => _clients[random.Next(Clients)].GiveUp();

    /// <summary>Waits until clients get answers again, and ends them.</summary>
    /// <returns>The last value of each key.</returns>
    /// <exception cref="TimeoutException">There are no answers.</exception>
    public async Task<Dictionary<string, string?>> EndAsync()
    {
        var goal = Answers() + 50;
        await Eventually.HoldsAsync("clients get answers again", () => _work.IsCompleted || Answers() >= goal);
        await _stop.CancelAsync();
        await _work.WaitAsync(TimeSpan.FromMinutes(3));
        await using var clerk = RaftKvClient.Connect(RaftKvClient.Options(cluster.Endpoints) with
        {
            OperationTimeout = TimeSpan.FromMinutes(3),
            Observer = _history.Observer(Clients + 1),
        });
        var values = new Dictionary<string, string?>();
        for (var key = 0; key < RandomClient.Keys; key++)
            values[$"{Prefix}{key}"] = await clerk.GetStringAsync($"{Prefix}{key}");
        return values;
    }

    /// <summary>Checks the history.</summary>
    /// <param name="file">Where the history goes when it is not linearizable.</param>
    /// <param name="summary">How many operations there were.</param>
    public Verdict Check(string file, out string summary)
    {
        var operations = _history.Operations;
        var unknown = operations.Count(operation => !operation.Outcome.IsKnown);
        summary = $"{operations.Count} operations, {unknown} of unknown outcome";
        var budget = new Budget { Time = TimeSpan.FromMinutes(1), Clock = TimeProvider.System, MemoryBytes = 1L << 30 };
        var verdict = Checker.Check(new KvModel(), operations, budget).Verdict;
        if (verdict != Verdict.Linearizable)
        {
            using var output = File.Create(file);
            _history.WriteTo(output);
        }

        return verdict;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        if (!_work.IsCompleted)
            return;
        foreach (var client in _clients)
            client.Dispose();
        _stop.Dispose();
    }

    private int Answers() => _history.Operations.Count(operation => operation.Outcome.IsKnown);
}
