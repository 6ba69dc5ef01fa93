using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;
using static RaftKv.Sim.Settings.FixedDiskSettings;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// Runs a seed on disks that never grow. It begins with a <see cref="PassingShortage"/>. Under faults, a client then
/// fills the store, overwrites it three times, and adds keys until it is refused. Then it deletes most of them, and
/// writes again. <see cref="ExitCheck"/> fails the run if a member ends on its full disk.
/// </summary>
internal sealed class FixedDiskSimulation(ScenarioRun run, SeedConfiguration configuration)
{
    public const string Property = "the manual's machines suffice";

    private const int Overwrites = 3;

    /// <summary>A client that compacts by itself does so after this many writes, which fit its history.</summary>
    private const int WritesPerCompaction = 8;

    /// <summary>The election timeouts after which a repaired cluster has a leader that hears all members.</summary>
    private const int TimeoutsToSettle = 12;

    /// <summary>The election timeouts within which a store must notice that it has space again.</summary>
    private const int TimeoutsToResume = 30;

    private readonly SimWorld _world = run.World;
    private readonly FixedDiskSettings _settings = configuration.FixedDisks!;
    private readonly ManualsDisks _disks = new(configuration);
    private DiskErrorFaults? _diskErrors;
    private int _writes;
    private bool _haveFaultsEnded;
    private bool _hasSettled;

    public SimCluster Cluster { get; } = new(run.World, configuration);

    private bool HasShards => configuration.Shards > 0;

    public void Run()
    {
        _world.Network.Describe = Wire.FrameText.Describe;
        run.Servers = Cluster.Hosts;
        Cluster.Configure(WithSizesOfRealNode);
        Cluster.MachineAdded += GiveDisk;
        foreach (var machine in Cluster.Machines)
        {
            GiveDisk(machine);
            machine.Host.Start();
        }

        var client = new FillingClient(_world, Cluster);
        run.CompleteResult = result => result with
        {
            Operations = client.Calls,
            Elections = Cluster.Checks.LedTerms,
            Situations = Cluster.Situations.ByName(),
        };
        run.NoteCheck(SeedChecks.Invariants.Name);
        run.Check(SeedChecks.Disks.Name, () => RunClient(client));
    }

    private void RunClient(FillingClient client)
    {
        if (_settings.Shortage is not null)
            new PassingShortage(_world, Cluster, client, configuration).Run();
        var lease = client.GrantLease();
        run.Inject([.. Faults()]);
        // A lost link may last as long as the faults do, and the client may need it to go on.
        _world.After(Waiting.Patience / 2, EndFaults);
        for (var key = 0; key < (1 + Overwrites) * Keys; key += 2)
            Put(client, key % Keys);
        Overfill(client);
        EndFaults();
        _world.Sleep(TimeoutsToSettle * configuration.ElectionTimeout);
        _hasSettled = true;
        var refusal = Overfill(client);
        Require($"{refusal}".Contains("the disk of node", StringComparison.Ordinal), $"a full store says: {refusal}");
        Require(!HasShards || !$"{refusal}".Contains("compact", StringComparison.Ordinal), $"shards say: {refusal}");
        Cluster.Situations.Reach(Situation.StoreFillsDisks);

        client.Require("a read", KvRequest.Get("k0000"));
        client.Require("a renewal", KvRequest.RenewLease(lease));
        client.Require("a revocation", KvRequest.RevokeLease(lease));
        client.DeleteFrom(Keys / 4, _settings.DeletesAtOnce);
        if (_settings.RaisesAlarms)
            client.Compact();
        RequireWritesAgain(client);
        RequireConvergence(client);
    }

    private void EndFaults()
    {
        if (!_haveFaultsEnded)
            run.Repair(Cluster.Hosts);
        _haveFaultsEnded = true;
    }

    /// <summary>Puts a key and the next one. The store may refuse them only if the manual says so.</summary>
    private KvRefusal? Put(FillingClient client, int key)
    {
        var begunAt = _world.Now;
        var refusal = client.Put(key, key + 1);
        var keys = client.Keys.Count;
        // While a fault keeps another voter away, the majority needs the small disk.
        var mayBeFull = _disks.MayBeFullWith(keys, isSmallestNeeded: !_hasSettled) || MeetsLongShortage(begunAt);
        Require(
            refusal is null || (refusal.Reason == KvReason.StoreFull && mayBeFull),
            $"with {keys} keys on disks of {_disks.BytesOfMajority} bytes, a write is refused: {refusal}");
        _writes += 2;
        if (_settings.RaisesAlarms && _writes % WritesPerCompaction == 0)
            client.Compact();
        _world.Sleep(configuration.ElectionTimeout / 12);
        return refusal;
    }

    /// <summary>Two short shortages in a row are a lasting one, whose end takes as long again to be reported.</summary>
    private bool MeetsLongShortage(TimeSpan begunAt) => begunAt < _diskErrors?.RefilledAt + (2 * _diskErrors?.FullFor);

    private KvRefusal Overfill(FillingClient client)
    {
        while (true)
        {
            var keys = client.Keys.Count;
            Require(keys * ValueBytes < _disks.BytesOfMajority, $"the store has taken {keys} keys, and refuses none");
            if (Put(client, client.Keys.Max() + 1) is { } refusal)
                return refusal;
        }
    }

    private void RequireWritesAgain(FillingClient client)
    {
        for (var attempt = 0; client.Put(0) is { } refusal; attempt++)
        {
            Require(attempt < TimeoutsToResume, $"after the deletions, the store still says: {refusal}");
            _world.Sleep(configuration.ElectionTimeout);
        }

        for (var key = 0; key < Keys / 2; key += 2)
            Put(client, key % (Keys / 4));
    }

    private void RequireConvergence(FillingClient client)
    {
        // The operator enlarges a single small disk. Disks of the manual's size must need no help.
        foreach (var machine in Cluster.Machines)
            machine.Size.FixedBytes = _disks.BytesOfMajority;
        var hasSettled = _world.RunUntil(Cluster.IsSettled, Waiting.Patience);
        if (!hasSettled && _disks.AreAllSmall)
        {
            EnlargeDisksOnRequest();
            hasSettled = _world.RunUntil(Cluster.IsSettled, Waiting.Patience);
        }

        Require(hasSettled, $"after the deletions, {Cluster.Unsettled()}; {Cluster.DescribeFollowers()}");
        var keys = Cluster.Current.Stores.Sum(store => Cluster.ServersOf(Cluster.Current.Groups[store])
            .First(server => server.Replica.Raft.Role == Role.Leader).StateMachine.KeyCount);
        Require(keys == client.Keys.Count, $"the store has {keys} keys, but has acknowledged {client.Keys.Count}");
    }

    /// <summary>
    /// A member must keep its old state until it has all of the leader's snapshot. A small disk may not hold both.
    /// </summary>
    private void EnlargeDisksOnRequest()
    {
        foreach (var servers in Cluster.Groups.Select(group => Cluster.ServersOf(group).ToList()))
        {
            var stateBytes = servers.Find(each => each.Replica.Raft.Role == Role.Leader)?.Replica.Disk.Share.NextBytes;
            foreach (var server in servers.Where(each => each.Replica.Disk.CannotReceive))
            {
                if (server.Node.Files.Account.Balance.RoomFor(DiskUse.Reception) < stateBytes)
                    Cluster.MachineOf(server).Size.FixedBytes = ManualsDisks.WholeBytes;
            }
        }
    }

    private void GiveDisk(Machine machine)
    {
        machine.Size.FixedBytes = _disks.BytesOf(machine.Id);
        // The operator enlarges a single small disk on which the node cannot start any more.
        machine.StartLacksSpace += () =>
        {
            if (_haveFaultsEnded)
                machine.Size.FixedBytes = _disks.BytesOfMajority;
        };
    }

    private IEnumerable<FaultInjector> Faults()
    {
        var hosts = Cluster.Hosts;
        yield return new CrashFaults(_world, hosts, configuration.Faults);
        yield return new PartitionFaults(_world, hosts, configuration.Faults);
        yield return new PauseFaults(_world, hosts, configuration.Faults);
        yield return _diskErrors = SeedFaults.DiskErrors(_world, Cluster, configuration);
        yield return new SlowLinkFaults(_world, Cluster, configuration);
        yield return new TransferFaults(_world, Cluster, configuration);
        yield return new BackupRequests(_world, Cluster, configuration);
        // A change could make the small disk indispensable.
        if (!_disks.HaveSmallMinority)
            yield return new MembershipFaults(_world, Cluster, configuration) { Spares = StandsInForWaitingMember };
    }

    /// <summary>Without such a voter, the cluster could depend on a member that has asked for a larger disk.</summary>
    private bool StandsInForWaitingMember(NodeId voter) => _disks.AreAllSmall
        && Cluster.Machines.Any(machine => machine.Id != voter.Value && machine.Server?.Replica.Disk.Wait is not null);

    private KvServerOptions WithSizesOfRealNode(KvServerOptions options) => options with
    {
        Replica = options.Replica with
        {
            SnapshotEveryBytes = 4 * SegmentBytes,
            TrailingBytes = SegmentBytes,
            MaxLogBytes = _settings.HasSmallHeap ? Keys * ValueBytes / 3 : long.MaxValue,
        },
        KeyValue = options.KeyValue with { MaxHistoryBytes = _settings.RaisesAlarms ? 0 : HistoryBytes },
    };

    private void Require(bool holds, string finding)
    {
        if (!holds || _world.Failure is not null)
            throw new InvariantViolationException(Property, $"{finding}. The seed has {_settings}");
    }
}
