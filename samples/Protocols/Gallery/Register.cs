using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>
/// The replicated register of Attiya, Bar-Noy and Dolev. The mistake: a read returns the newest value that a majority
/// shows, but does not store it on a majority first. So a later read can return an older value.
/// </summary>
public sealed class Register(bool writesBack)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);

    private sealed record Stamped(int Round, int Value)
    {
        public (int, int) Order => (Round, Value);

        public override string ToString() => $"value {Value} of round {Round}";
    }

    private sealed record Query;

    private sealed record Store(Stamped Item);

    private sealed record Stored;

    public void Simulate(ScenarioRun run)
    {
        var replicas = run.World.AddNodes("replica", 3, RunReplicaAsync);
        var clients = run.World.AddNodes("client", 3);
        var history = run.History(new KvModel(initial: "0"));
        var values = 0;
        foreach (var client in clients)
        {
            run.Repeat("write", client, TimeSpan.FromMilliseconds(600), (_, _) => Write(client, ++values));
            run.Repeat("read", client, TimeSpan.FromMilliseconds(300), (_, _) => Read(client));
        }

        run.RunWithFaults(replicas);
        run.CutOffMinority(replicas);
        run.EventuallySucceeds("a majority serves", TimeSpan.FromSeconds(10), clients[0], _ => Read(clients[0]));

        async Task Write(SimNode client, int value)
        {
            var call = history.Call(KvInput.Put("x", $"{value}"));
            if (await WriteAsync(client, replicas, value))
                call.Return(KvOutput.Done);
        }

        async Task<bool> Read(SimNode client)
        {
            var call = history.Call(KvInput.Get("x"));
            if (await ReadAsync(client, replicas) is not { } value)
                return false;
            call.Return(KvOutput.Read($"{value}"));
            return true;
        }
    }

    /// <summary>Sets up the one situation that shows the mistake, whatever the timing of the protocol is.</summary>
    public void ReadAfterPartialWrite(ScenarioRun run)
    {
        var replicas = run.World.AddNodes("replica", 3, RunReplicaAsync);
        var client = run.World.AddNodes("client", 1)[0];
        foreach (var node in run.World.Nodes)
            node.Start();
        int? first = null, second = null;

        Step(reaches: [replicas[0]], () => StoreAsync(client, replicas, new Stamped(Round: 1, Value: 1)));
        Step(reaches: [replicas[0], replicas[1]], async () => first = await ReadAsync(client, replicas));
        Step(reaches: [replicas[1], replicas[2]], async () => second = await ReadAsync(client, replicas));

        if ((first, second) != (1, 1))
            run.Fail("both reads see the write", $"they return {first} and {second}");

        void Step(SimNode[] reaches, Func<Task> operation)
        {
            run.World.Heal();
            run.World.Partition([client], replicas.Except(reaches));
            run.World.RunFor(TimeSpan.FromSeconds(10));
            client.Post(async () => await operation());
            run.World.RunFor(TimeSpan.FromSeconds(10));
        }
    }

    private static async Task RunReplicaAsync(SimNode node, NodePlatform platform)
    {
        var journal = await Journal.OpenAsync<Stamped>(platform.Disk);
        var held = journal.Recovered.MaxBy(item => item.Order) ?? new Stamped(0, 0);
        node.Serve<Query>(_ => held);
        node.Serve<Store>(async store =>
        {
            await journal.AppendAsync(store.Item);
            if (store.Item.Order.CompareTo(held.Order) > 0)
                held = store.Item;
            return new Stored();
        });
    }

    private static async Task<bool> WriteAsync(SimNode client, IReadOnlyList<SimNode> replicas, int value) =>
        await FindNewestAsync(client, replicas) is { } newest
        && await StoreAsync(client, replicas, new Stamped(newest.Round + 1, value));

    private async Task<int?> ReadAsync(SimNode client, IReadOnlyList<SimNode> replicas)
    {
        if (await FindNewestAsync(client, replicas) is not { } newest)
            return null;
        return !writesBack || await StoreAsync(client, replicas, newest) ? newest.Value : null;
    }

    private static async Task<Stamped?> FindNewestAsync(SimNode client, IReadOnlyList<SimNode> replicas) =>
        (await client.AskMajorityAsync<Stamped>(replicas, new Query(), _timeout))?.MaxBy(item => item.Order);

    private static async Task<bool> StoreAsync(SimNode client, IReadOnlyList<SimNode> replicas, Stamped item) =>
        await client.AskMajorityAsync<Stored>(replicas, new Store(item), _timeout) is not null;
}
