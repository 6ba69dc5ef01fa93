using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Scenarios.Cluster.Mit;
using Xunit;

namespace RaftKv.Scenarios.Extensions;

/// <summary>Services that run on one instance only, on a simulated cluster.</summary>
public sealed class SingleInstanceTests
{
    private static readonly TimeSpan _time = TimeSpan.FromSeconds(5);

    [Fact]
    public void A_service_never_runs_twice_at_once() => KvLab.Run(3, lab =>
    {
        var runs = new Runs();
        var clients = Enumerable.Range(0, 3).Select(_ => lab.NewClient()).ToArray();
        foreach (var client in clients)
            Start(client);
        for (var fault = 0; fault < 25; fault++)
        {
            lab.Sleep(200 + lab.Random(3000));
            var victim = runs.Present?.Client ?? clients[0];
            ClientFaults.Strike(lab, victim);
            if (lab.Random(5) > 0)
                continue;
            victim.Host.Crash(isPowerLoss: false);
            if (runs.Present?.Client == victim)
                runs.Present = null;
            victim.Host.Start();
            lab.Sleep(TimeSpan.Zero);
            Start(victim);
        }

        lab.Await("another run", () => runs.Present is { IsRunning: true }, 10 * _time);
        Assert.True(runs.Count > 1);

        void Start(KvClient client) => client.Begin(() => new Instance(client, runs).RunAsync());
    });

    [Fact]
    public void An_instance_that_was_paused_for_long_waits_for_its_next_turn() => KvLab.RunFirstSeed(3, lab =>
    {
        var (runs, client) = (new Runs(), lab.NewClient());
        client.Begin(() => new Instance(client, runs).RunAsync());
        lab.Await("the first run", () => runs.Count == 1, 10 * _time);
        // The work notices the loss before the token is canceled, and returns.
        client.Host.Pause();
        lab.Sleep(2 * _time);
        client.Host.Resume();
        lab.Await("the second run", () => runs.Count == 2, 10 * _time);
    });

    [Fact]
    public void The_next_instance_begins_when_the_work_is_done() => KvLab.Run(3, lab =>
    {
        lab.CheckOneLeader();
        var order = new List<int>();
        var clients = Enumerable.Range(0, 3).Select(_ => lab.NewClient()).ToArray();
        var jobs = clients.Select(client => client.Begin(() => new Once(client, order).RunAsync())).ToArray();
        lab.Await("all instances", () => jobs.All(job => job.IsDone), 10 * _time);
        Assert.Equal([1, 2, 3], order.Order());
    });

    private sealed class Runs
    {
        public Instance? Present { get; set; }

        public int Count { get; set; }
    }

    /// <summary>Works in steps until it is stopped.</summary>
    private sealed class Instance(KvClient client, Runs runs)
        : SingleInstanceService(client.Clerk, "service", _time)
    {
        public KvClient Client => client;

        public bool IsRunning { get; private set; }

        public Task RunAsync() => ExecuteAsync(CancellationToken.None);

        protected override async Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken)
        {
            // A paused process cannot stop. When it goes on, the lock says that it is lost.
            Assert.False(runs.Present is { IsRunning: true, Client.Host.IsPaused: false });
            (runs.Present, IsRunning) = (this, true);
            runs.Count++;
            try
            {
                while (held.IsHeld)
                {
                    Assert.Same(this, runs.Present);
                    await Task.Delay(TimeSpan.FromMilliseconds(100), client.Time, stoppingToken);
                }
            }
            finally
            {
                IsRunning = false;
            }
        }
    }

    private sealed class Once(KvClient client, List<int> order) : SingleInstanceService(client.Clerk, "once", _time)
    {
        public Task RunAsync() => ExecuteAsync(CancellationToken.None);

        protected override async Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken)
        {
            order.Add(client.Number);
            await Task.Delay(TimeSpan.FromSeconds(1), client.Time, stoppingToken);
            Assert.Equal(client.Number, order[^1]);
        }
    }
}
