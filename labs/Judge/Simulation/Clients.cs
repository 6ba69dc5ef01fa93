using Labs.Rules;
using RaftKv.Sim;

namespace Labs.Simulation;

/// <summary>The clients of lab 5, and the check of all their answers.</summary>
internal sealed class Clients
{
    public static readonly string[] Keys = ["x", "y"];

    private readonly Cluster _cluster;
    private readonly Progress _progress;

    public Clients(int count, ScenarioRun run, Cluster cluster, Progress progress)
    {
        (_cluster, _progress) = (cluster, progress);
        // A history without answers would fail the labs that have no clients.
        if (count == 0)
            return;
        var history = new History(run, cluster);
        All = [.. Enumerable.Range(1, count).Select(id => new Client(id, cluster, history))];
    }

    public IReadOnlyList<Client> All { get; } = [];

    /// <summary>Lets the first client run a request to its end.</summary>
    public void Run(KvOperation operation, string key)
    {
        All[0].Node.Post(() => All[0].Begin(operation, key));
        AwaitAnswers();
    }

    public void ReadAllKeys()
    {
        foreach (var key in Keys)
            Run(KvOperation.Get, key);
    }

    public void AwaitAnswers() => _cluster.Await(
        () => All.All(client => client.Open is null),
        Rule.Answers,
        () => _progress.WhyNoLeader() ?? $"There is a leader, but {OpenRequest()} has no answer.");

    private KvRequest? OpenRequest() => All.Select(client => client.Open).FirstOrDefault(open => open is not null);
}
