using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A <see cref="LabCluster"/> of three servers that host a class.</summary>
internal sealed class ClassLab(Rig rig, bool hasOwnHosts = false)
{
    // The workers that a test has replaced, by their servers' ids. A restart ends that.
    private readonly Dictionary<NodeId, Func<Action, Task>> _workers = [];

    public LabCluster Cluster { get; } = new(rig, 3) { HasOwnHosts = hasOwnHosts };

    public Rig Rig => rig;

    public ClassServing Serving { get; set; } = new() { RunOnWorker = job => AfterAsync(rig, Rig.Ms(1), job) };

    public long MemoryBytes { get; set; }

    public long QuotaBytes { get; set; }

    public Heap Heap { get; set; } = new();

    /// <summary>The newest protocol version of each server that starts.</summary>
    public int Format { get; set; } = RecordedFormat.Newest;

    /// <summary>Whether each server that starts offers its version with the schema that release 0.5.0 writes.</summary>
    public bool HasOldSchema { get; set; }

    public IEnumerable<int> Versions =>
        Cluster.Servers.Select(server => server.StateMachine.State.Class.Version.Number);

    public IEnumerable<string> Faults => Cluster.Servers.SelectMany(server => server.Node.Health.Faults);

    public Clerk Clerk => field ??= Cluster.NewClerk();

    public static void Run<T>(
        Func<ClassLab, Task> test, Action<ClassLab>? prepare = null, bool hasOwnHosts = false) => Rig.Run(async rig =>
    {
        var lab = new ClassLab(rig, hasOwnHosts);
        prepare?.Invoke(lab);
        lab.Install<T>();
        await lab.Cluster.StartAsync();
        await lab.RestAsync();
        await test(lab);
    });

    public static async Task AfterAsync(Rig rig, TimeSpan delay, Action job)
    {
        await rig.SleepAsync(delay);
        job();
    }

    public ReplicatedClient<T> Client<T>()
        where T : class => new(Clerk);

    public KvServer Server(int id) => Cluster.Servers.Single(server => server.Replica.Raft.Id.Value == id);

    /// <summary>Lets a running server do its long work in another way.</summary>
    public void ReplaceWorker(KvServer server, Func<Action, Task> run) => _workers[server.Replica.Raft.Id] = run;

    /// <summary>Counts the lines in the servers' logs that contain a text.</summary>
    public int Logged(string text) => rig.Lines.Count(line => $"{line}".Contains(text, StringComparison.Ordinal));

    /// <summary>Restarts some servers with other code, one after the other.</summary>
    public async Task DeployAsync<T>(params int[] ids)
    {
        Install<T>();
        foreach (var id in ids)
        {
            await Cluster.StopAsync(id);
            await StartAsync(id, FirstStart.Refused);
            await RestAsync();
        }
    }

    /// <summary>Adds a learner without data, which has the code that was deployed last.</summary>
    public async Task JoinAsync(int id)
    {
        await StartAsync(id, FirstStart.Joins);
        await Cluster.Leader.Replica.ChangeMembershipAsync(
            [new MemberChange(MemberChangeKind.AddLearner, new NodeId(id), Cluster.AddressOf(id))]);
        await RestAsync();
    }

    public async Task LeadAsync(int id)
    {
        await Cluster.Leader.Replica.TransferAsync(new NodeId(id));
        await RestAsync();
        Assert.Same(Server(id), Cluster.Leader);
    }

    /// <summary>Waits until the leader has asked the members, and all have compared their states.</summary>
    public Task RestAsync() => rig.SleepAsync(LabCluster.ElectionTimeout * 5);

    private async Task StartAsync(int id, FirstStart start)
    {
        _workers.Remove(new NodeId(id));
        var configure = Cluster.Configure;
        Cluster.Configure = options =>
            configure(options with { Replica = options.Replica with { FirstStart = start } });
        try
        {
            await Cluster.StartAsync(id);
        }
        finally
        {
            Cluster.Configure = configure;
        }
    }

    private void Install<T>() => Cluster.Configure = options => options with
    {
        NewestFormat = Format,
        KeyValue = new KvOptions
        {
            Class = HasOldSchema ? new WithOldSchema(CodeOf<T>()) : CodeOf<T>(),
            ClassServing = ServingOf(options.Replica.Raft.Id),
            Memory = new MemoryAccount(MemoryBytes),
            Limits = new KvLimits { MaxStoreBytes = QuotaBytes },
        },
    };

    private ClassServing ServingOf(NodeId id) => Serving.RunOnWorker is { } usual
        ? Serving with { RunOnWorker = job => _workers.GetValueOrDefault(id, usual)(job) }
        : Serving;

    private ReplicatedClass CodeOf<T>()
    {
        var code = ReplicatedClass.ForServer(typeof(T));
        code.Heap = Heap;
        return code;
    }

    private sealed class WithOldSchema(ReplicatedClass code) : IHostedClass
    {
        public string Name => code.Name;

        public HostedVersion Newest => code.WithCases;

        public string? WhyUnknown(KvRequest request, HostedVersion version) => code.WhyUnknown(request, version);

        public IEnumerable<string> WarningsOf(HostedVersion version) => [];

        public bool FreesMemory(KvRequest call) => code.FreesMemory(call);

        public IHostedInstance Create(HostedVersion version) => code.Create(version);

        public IHostedInstance Load(ReadOnlyMemory<byte> state, HostedVersion version) =>
            ((IHostedClass)code).Load(state, version);
    }
}
