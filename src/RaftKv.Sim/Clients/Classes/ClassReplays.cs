using RaftKv.Classes;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Lets the servers of a class keep their history, and replays the directory of a running one now and then. The replay
/// must reach that server's state with the logged results, and a tool without the code must list the same commands.
/// </summary>
internal sealed class ClassReplays(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(
        world, configuration.Class?.HistoryBytes > 0 ? configuration.Faults.Duration / Replays : default,
        Lanes.Cluster.ClassReplays)
{
    private const string Property = "a replay of a server's files repeats its commands";
    private const int Replays = 4;
    private const int OperationsPerFailure = 20;

    private readonly Dictionary<(KnownCluster, Machine, string Directory), SimHistoryFolder> _folders = [];
    private readonly IDecisions _failures = world.Decisions.Stream(Lanes.Cluster.HistoryFailures);
    private LogIndex _committed;

    private int MaxBytes => configuration.Class?.HistoryBytes ?? 0;

    /// <summary>The options for the history of the node that starts at an address.</summary>
    public HistoryOptions? HistoryOf(string address) =>
        MaxBytes > 0 && cluster.Machines.FirstOrDefault(machine => machine.Address == address) is { } found
            ? new HistoryOptions(FolderOf(found), MaxBytes)
            : null;

    public void Applied(LogIndex index) => _committed = index > _committed ? index : _committed;

    public override void Start()
    {
        base.Start();
        if (MaxBytes == 0)
            return;
        cluster.ServerStarted += (host, server, _, _) =>
        {
            var raft = server.Replica.Raft;
            FolderOf(cluster.Machines[host]).Check!.Observe(server.StateMachine, raft.Snapshot.Index, raft.LastIndex);
        };
    }

    protected override void Strike()
    {
        var host = Choose.Choose("server", cluster.Machines.Count);
        if (cluster.ServerOn(host) is not { Replica: { IsStopped: false, State.IsConsistent: true } replica } server
            || server.StateMachine.State.Class is not { Commands: > 0, Object.Worker.IsBusy: false }
            || replica.Raft.DurableIndex < replica.Applied)
            return;
        var machine = cluster.Machines[host];
        if (machine.LostLogIn == machine.Host.Generation)
            return;
        // The files in memory complete each operation at once.
        if (FindProblemAsync(FolderOf(machine), server).GetAwaiter().GetResult() is { } problem)
            World.Fail(Property, $"on {machine.Address}, {problem}");
    }

    private bool Fails() => _failures.Choose("history fails", OperationsPerFailure) == 1;

    private SimHistoryFolder FolderOf(Machine machine)
    {
        var key = (cluster.Current, machine, machine.Directory);
        if (!_folders.TryGetValue(key, out var folder))
            _folders.Add(key, folder = new SimHistoryFolder(machine.Files, Fails) { Check = CheckOf(machine) });
        return folder;
    }

    private HistoryCheck CheckOf(Machine machine) => new(
        MaxBytes,
        () => machine.Size.IsLimited,
        problem => World.Fail(HistoryCheck.Property, $"on {machine.Address}, {problem}"));

    private async Task<string?> FindProblemAsync(SimHistoryFolder folder, KvServer server)
    {
        var (data, history) = folder.OpenForReading();
        using var files = await StoredFiles.OpenAsync(data, history);
        var running = server.StateMachine.State.Class;
        var first = Choose.Choose("from the oldest", 2) == 0 ? 1 : 1 + Choose.Choose("first", (int)running.Commands);
        var log = new ClassLog(files, ((CheckedClass)running.Object.Class).Release, warn: _ => { });
        InstanceState? reached = null;
        List<(LogIndex Index, long Number)> replayed = [];
        await foreach (var step in log.ReadAsync(first))
        {
            replayed.Add((step.Index, step.Number));
            var mayDrift = configuration.Class is { Drifts: true };
            if (step.Differs || (log.State.Comparison.DifferentField is not null && !mayDrift))
                return $"the replay differs from the log at entry {step.Index}";
            if (step is { IsCommitted: true, Call: not null } && step.Index > _committed)
                return $"entry {step.Index} is said to be committed, but only {_committed} is";
            if (step.Number == running.Commands && step.Index <= server.Replica.Applied)
                reached = new InstanceState((ClassInstance)log.State.Object.Instance);
        }

        folder.Check!.Replayed(replayed.ConvertAll(step => step.Number));
        if (reached is null)
            return $"the replay does not come to command {running.Commands}";
        if (ClassDrift.Undo(reached).DifferenceFrom(ClassDrift.Undo(CheckedClass.StateOf(server.StateMachine)))
            is { } difference)
            return $"the replay and the server differ in {difference}";
        List<(LogIndex, long)> listed = [];
        var opaque = new ClassLog(files, new OpaqueClass(), warn: _ => { });
        await foreach (var step in opaque.ReadAsync(first))
            listed.Add((step.Index, step.Number));
        return listed.SequenceEqual(replayed) ? null : "a tool without the class lists other commands";
    }
}
