using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Labs.Simulation;

/// <summary>The last stage of each lab: random faults and commands, and then the demand for progress.</summary>
internal sealed class RandomFaults(
    ScenarioRun run, LabSettings settings, Cluster cluster, Progress progress, Clients clients)
{
    private bool _haveEnded;

    public static LabSettings Draw(Stage stage, IDecisions choose)
    {
        // If each reply causes a request, duplicates multiply while a follower catches up. So they are rare with logs.
        var duplicatePercent = stage.Lab == 1 ? 20 : 3;
        return new LabSettings
        {
            Stage = stage.Id,
            Servers = Pick(3, 3, 3, 4, 5, 5),
            SnapshotEvery = stage.Lab switch
            {
                4 => Pick(1, 3, 8, 20),
                5 => Pick(0, 3, 10),
                _ => 0,
            },
            CommandEvery = Milliseconds(80, 200, 600),
            HurryEvery = Milliseconds(0, 500, 2000),
            CutOffLeaderEvery = Milliseconds(0, 200, 1000),
            EndsWithBareMajority = Pick(0, 1) == 1,
            Faults = new FaultSettings
            {
                Duration = TimeSpan.FromSeconds(8),
                TimeScale = Milliseconds(50, 200, 500),
                Delivery = DeliveryMode.Adversarial,
                Latency = Milliseconds(2, 10, 40),
                Drop = new Ratio(Pick(0, 5, 25), 100),
                Duplicate = new Ratio(Pick(0, duplicatePercent), 100),
                Reorder = new Ratio(Pick(0, 10, 40), 100),
                PartitionEvery = Milliseconds(0, 700, 2000),
                PauseEvery = Milliseconds(0, 1500),
                CrashEvery = stage.Lab >= 3 ? Milliseconds(0, 300, 800, 2000) : TimeSpan.Zero,
            },
        };

        int Pick(params int[] values) => values[choose.Choose("setting", values.Length)];

        TimeSpan Milliseconds(params int[] values) => TimeSpan.FromMilliseconds(Pick(values));
    }

    public void Run()
    {
        foreach (var id in cluster.All)
            AddOperationsOf(id);
        foreach (var client in clients.All)
            AddRequestsOf(client);
        run.RunWithFaults([.. cluster.All.Select(cluster.Node)]);
        _haveEnded = true;
        cluster.RunFor(TimeSpan.Zero);

        if (settings.EndsWithBareMajority)
        {
            cluster.CutOffMinority();
            AwaitProgress();
            cluster.Reconnect();
        }

        AwaitProgress();
    }

    /// <summary>Repeats each kind of request under its own name, which the reduced run then shows.</summary>
    private void AddRequestsOf(Client client)
    {
        (KvOperation Operation, int Weight)[] mix =
            [(KvOperation.Get, 2), (KvOperation.Append, 2), (KvOperation.Put, 1)];
        var total = mix.Sum(each => each.Weight) * Clients.Keys.Length;
        foreach (var (operation, weight) in mix)
        {
            var meanInterval = settings.CommandEvery * total / weight;
            foreach (var key in Clients.Keys)
                run.Repeat($"{operation} {key}", client.Node, meanInterval, (_, _) => client.Begin(operation, key));
        }
    }

    private void AddOperationsOf(int id)
    {
        if (settings.Lab is >= 2 and <= 4)
            Repeat("Submit a command", id, settings.CommandEvery, _ => cluster[id].Offer(cluster.NextCommand()));
        // This provokes elections while a leader lives, whichever time-outs the student has chosen.
        Repeat("its clock runs ahead to its next time-out", id, settings.HurryEvery, _ => cluster.Hurry(id));
        Repeat("cut off from the other servers while it leads", id, settings.CutOffLeaderEvery,
            choose => CutOffIfLeader(id, choose));
    }

    private void Repeat(string name, int id, TimeSpan meanInterval, Action<IDecisions> action)
    {
        if (meanInterval == TimeSpan.Zero)
            return;
        run.Repeat(name, cluster.Node(id), meanInterval, (_, choose) =>
        {
            // A paused server may get to its operations only when the faults are over.
            if (!_haveEnded)
                action(choose);
            return Task.CompletedTask;
        });
    }

    /// <summary>Leaves a leader with entries that few others have, which is how logs come to conflict.</summary>
    private void CutOffIfLeader(int id, IDecisions choose)
    {
        if (cluster[id].Variables.Role != Role.Leader)
            return;
        var world = run.World;
        world.Heal();
        world.Partition([cluster.Node(id)], cluster.All.Where(other => other != id).Select(cluster.Node));
        world.After(choose.Exponential("partition", settings.Faults.TimeScale * 4), () =>
        {
            if (!_haveEnded)
                world.Heal();
        });
    }

    private void AwaitProgress()
    {
        if (settings.Lab == 1)
        {
            progress.AwaitLeader();
        }
        else if (settings.Lab < 5)
        {
            progress.AwaitCommand();
        }
        else
        {
            clients.AwaitAnswers();
            clients.ReadAllKeys();
        }
    }
}
