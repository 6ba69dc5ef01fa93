using System.Text;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Snapshots;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// Founds a cluster with a snapshot, as <c>snapshot restore</c> and <c>raftkv etcd</c> do. Each member loses power
/// after its restore, and one during it. They must begin with the store that <see cref="SnapshotCheck"/> has compared
/// with the model, and form one cluster. Then the state of one is damaged, which must raise CORRUPT.
/// </summary>
/// <remarks>The moment of the call chooses what varies, so a reduced schedule needs no further decisions.</remarks>
internal sealed class MoveCheck
{
    private const int Members = 3;

    private static readonly TimeSpan _electionTimeout = new RaftOptions { Id = new(1) }.ElectionTimeout;

    private readonly ScenarioRun _run;
    private readonly Exchange _call;
    private readonly byte[] _file;
    private readonly long _bump;
    private readonly Machine[] _machines;
    private readonly Configuration _founders;

    /// <param name="run">A run whose faults have ended.</param>
    /// <param name="call">A call of <c>Snapshot</c> that has succeeded.</param>
    public MoveCheck(ScenarioRun run, Exchange call)
    {
        (_run, _call, _file) = (run, call, SnapshotCheck.BytesOf(call));
        _bump = call.CalledTicks % 4 == 0 ? 1_000 : 0;
        _machines = [.. Enumerable.Range(1, Members).Select(id => new Machine(run.World, $"new{id}", id, OptionsOf))];
        _founders = MemberPlan.Founders(_machines.Select(machine => (machine.Address, ProfileOf(machine))), "move");
    }

    private SimWorld World => _run.World;

    private IEnumerable<KvAlarm> Alarms =>
        _machines.SelectMany(machine => machine.Server!.StateMachine.Alarms.Raised).Distinct();

    public void Run()
    {
        // The new cluster has no faults, and little time.
        World.Network.ConnectDelay = TimeSpan.Zero;
        foreach (var machine in _machines)
            machine.Host.DiskFaults.MeanLatency = TimeSpan.FromMilliseconds(1);
        _machines[0].Begin(platform => RestoreAsync(_machines[0], platform));
        World.Sleep(new TimeSpan(_call.EndedTicks % (20 * TimeSpan.TicksPerMillisecond)));
        _machines[0].Stop();
        foreach (var machine in _machines.Where(machine => !NewStorage.HasData(machine.Files.Names)))
            machine.Run(platform => RestoreAsync(machine, platform));
        using var image = new SnapshotImage(_file);
        var expected = Describe(image.Restore(), _bump);
        foreach (var machine in _machines)
            Start(machine, expected);
        Await(EtcdProperties.Moves, "form no cluster", () => Array.TrueForAll(_machines, IsKnown));
        World.Sleep(_electionTimeout * 2);
        if (Alarms.Any())
            Fail(EtcdProperties.Alarms, $"raise {Alarms.First().Name}, although nothing is wrong");
        Damage(_machines[_call.CalledTicks % Members]);
    }

    private static MemberProfile ProfileOf(Machine machine) => new(machine.Address, UsesTls: false);

    private static KvServerOptions OptionsOf(Machine machine) => new()
    {
        ClusterId = SimCluster.ClusterId,
        Address = machine.Address,
        Storage = new StorageOptions { SegmentBytes = 16 * 1024, SnapshotChunkBytes = 4096 },
        Replica = new ReplicaOptions { Raft = new RaftOptions { Id = machine.Member.Id } },
        KeyValue = new KvOptions { MaxHistoryBytes = 0, CompareStatesEvery = _electionTimeout },
    };

    private static bool IsKnown(Machine machine) => machine.Server!.Replica.Raft is var raft
        && raft.CommitIndex >= raft.ConfigurationIndex
        && raft.Configuration.Members.All(member => MemberProfile.Of(member) is { HasRun: true });

    /// <summary>Lists the store as it must be after a bump. The users are one of its keys.</summary>
    private static List<string> Describe(KvStateMachine store, long bump)
    {
        var (revision, oldest) = (store.Revision + bump, bump > 0 ? store.Revision + bump : store.OldestRevision);
        List<string> lines = [$"the revisions {oldest} to {revision}", .. LogStep.Describe(store)];
        for (var next = oldest; store.HasHistory && next <= store.Revision;)
        {
            var read = store.ReadEvents(new KvScan(), next, KvPrevious.BeforeRevision).Events!;
            lines.AddRange(read.Changes.Select(each => $"the change of {Text(each.Previous)} to {Text(each.Item)}"));
            next = read.Revision + 1;
        }

        return lines;

        static string Text(KvItem? item) => item is { } one
            ? $"{one.Key.Quoted()} = '{Encoding.Latin1.GetString(one.Value.Span)}' at revision {one.ModRevision}, "
                + $"version {one.Version} since {one.CreateRevision}, lease {one.Lease:x}"
            : "nothing";
    }

    private async Task RestoreAsync(Machine machine, NodePlatform platform)
    {
        using var image = new SnapshotImage(_file);
        var options = machine.Options;
        var store = new KvStateMachine(options.KeyValue);
        var hash = await SnapshotImport.ReadAsync(image, store, options.KeyValue.Limits);
        await StoreImport.FoundAsync(store, hash, options, _founders, platform.Disk, _bump);
    }

    private void Start(Machine machine, List<string> expected)
    {
        List<string> found = [];
        machine.Configure = options => options with
        {
            Plan = new MemberPlan(ProfileOf(machine), _founders, IsNew: true),
            Started = server => found = Describe(server.StateMachine, 0),
        };
        machine.Network = (network, options) => new NamedPeers(
            network, options.Plan!.Addresses, address => Array.Exists(_machines, each => each.Address == address));
        if (machine.TryServe() is { } refusal)
            Fail(EtcdProperties.Moves, $"cannot start {machine.Address}: {refusal.Message}");
        var same = found.Zip(expected).TakeWhile(both => both.First == both.Second).Count();
        if (same < Math.Max(found.Count, expected.Count))
        {
            Fail(EtcdProperties.Moves, $"begin on {machine.Address} with {found.ElementAtOrDefault(same) ?? "no more"} "
                + $"instead of {expected.ElementAtOrDefault(same) ?? "no more"}");
        }
    }

    private void Damage(Machine machine)
    {
        machine.Post(server =>
        {
            server.StateMachine.BumpRevision(1);
            return Task.CompletedTask;
        });
        var named = new KvAlarm(KvAlarmKind.Corrupt, (ulong)machine.Id);
        Await(EtcdProperties.Alarms, $"raise no alarm for the damaged {machine.Address}", () => Alarms.Contains(named));
        if (Alarms.FirstOrDefault(alarm => alarm != named && alarm.Member != 0) is { Member: > 0 } wrong)
            Fail(EtcdProperties.Alarms, $"raise {wrong.Name} for member {wrong.Member}, but {machine.Id} is damaged");
    }

    private void Await(string property, string otherwise, Func<bool> condition)
    {
        if (!World.RunUntil(condition, _electionTimeout * 40))
            Fail(property, otherwise);
    }

    private void Fail(string property, string problem) =>
        throw new InvariantViolationException(property, $"the members with the snapshot of {_call} {problem}");
}
