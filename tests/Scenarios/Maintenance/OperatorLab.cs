using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Machines on which an operator founds, backs up, restores and recovers clusters of the same name.</summary>
internal sealed class OperatorLab : Lab
{
    public const string Cluster = "raftkv";
    public const int Keys = 40;

    private readonly string _directory;
    private readonly List<SimNode> _hosts = [];
    private int _clients;

    private OperatorLab(ulong seed, string directory)
        : base(seed, servers: 0, new NetworkOptions())
    {
        _directory = directory;
        World.Log!.Logged += line =>
        {
            if (line.Level >= LogLevel.Warning)
                Warnings.Add($"{line}");
        };
    }

    /// <summary>The warnings and errors of all machines.</summary>
    public List<string> Warnings { get; } = [];

    public int SegmentBytes { get; set; } = 64 * 1024;

    public int SnapshotEveryEntries { get; set; } = 20;

    /// <summary>The hosts of all machines so far. The lab begins with none.</summary>
    public override IReadOnlyList<SimNode> Hosts => _hosts;

    /// <summary>A directory that all machines can reach.</summary>
    public IDisk Backups => new PlainFiles(_directory, isReadOnly: false);

    /// <summary>Whether <see cref="Save"/> has run.</summary>
    public bool HasBackup => File.Exists(Path.Combine(_directory, "backup"));

    /// <summary>Runs a scenario over all seeds.</summary>
    public static void Run(Action<OperatorLab> scenario, [CallerMemberName] string test = "", ulong seeds = 3) =>
        ScenarioSeeds.ForEach(test, seed =>
        {
            using var directory = new TemporaryDirectory();
            RunOnce(new OperatorLab(seed, directory.Path), scenario);
        }, seeds);

    public static Configuration MembersOf(IEnumerable<Machine> machines) => new(machines.Select(one => one.Member));

    public static string[] AddressesOf(IEnumerable<Machine> machines) => [.. machines.Select(one => one.Address)];

    public static void Stop(IEnumerable<Machine> machines)
    {
        foreach (var machine in machines)
            machine.Stop();
    }

    public static void Serve(IEnumerable<Machine> machines)
    {
        foreach (var machine in machines)
            machine.Serve();
    }

    public static void Init(Machine machine, Configuration founders, int shards = 0) => machine.Run(platform =>
        RaftNode.FoundAsync(Cluster, machine.Member.Id, founders, machine.Options.Storage, platform.Disk, shards));

    /// <summary>Lets a machine start with etcd's flags from now on.</summary>
    public static void GiveFlags(Machine machine, IEnumerable<Machine> initial, bool isNew = true)
    {
        var founders = MemberPlan.Founders(initial.Select(one => (one.Address, ProfileOf(one))), token: "");
        var id = founders.Members.First(member => member.Address == machine.Address).Id;
        machine.Configure = options => options with
        {
            Plan = new MemberPlan(ProfileOf(machine), founders, isNew),
            Server = options.Server with
            {
                Replica = options.Server.Replica with { Raft = options.Server.Replica.Raft with { Id = id } },
            },
        };

        static MemberProfile ProfileOf(Machine one) => new(one.Address, UsesTls: false);
    }

    /// <summary>Like <see cref="Found"/>, with etcd's flags.</summary>
    public Machine[] FoundWithFlags(int nodes)
    {
        Machine[] machines = [.. Enumerable.Range(1, nodes).Select(NewMachine)];
        foreach (var machine in machines)
        {
            GiveFlags(machine, machines);
            machine.Start(0, joins: false, []);
        }

        Sleep(5_000);
        return machines;
    }

    /// <summary>Starts a machine with a new id and an empty directory, and makes it a voter.</summary>
    public void Add(Machine[] members, Machine machine, int id)
    {
        machine.Id = id;
        machine.Directory = $"data{id}";
        machine.Configure = options => options;
        machine.Serve(joins: true);
        foreach (var kind in (MemberChangeKind[])[MemberChangeKind.AddLearner, MemberChangeKind.Promote])
            Ask(members, async clerk => await clerk.ChangeMembersAsync([new(kind, new NodeId(id), machine.Address)]));
    }

    public Machine NewMachine(int id)
    {
        var machine = new Machine(World, $"m{_hosts.Count + 1}", id, OptionsOf);
        _hosts.Add(machine.Host);
        machine.Serving += (node, platform) =>
        {
            if (node.Shards is null)
                EtcdUsers.Apply(node.Server, platform);
        };
        return machine;
    }

    /// <summary>Founds a cluster on new machines and starts it.</summary>
    public Machine[] Found(int nodes, int shards = 0)
    {
        Machine[] machines = [.. Enumerable.Range(1, nodes).Select(NewMachine)];
        foreach (var machine in machines)
        {
            Init(machine, MembersOf(machines), shards);
            machine.Serve(shards);
        }

        return machines;
    }

    /// <summary>Starts a new node of a sharded store, and moves shards to it alone.</summary>
    public Machine Join(Machine[] store, int id, int shards, params int[] moved)
    {
        var machine = NewMachine(id);
        machine.Serve(shards, joins: true, store);
        Ask(store, async clerk =>
        {
            await using var administrator = new ShardAdministrator(clerk);
            var map = await administrator.JoinAsync([new ShardNode(id, machine.Address)]);
            for (var shard = 1; shard <= map.Shards.Count; shard++)
                await administrator.MoveAsync(shard, moved.Contains(shard) ? [id] : [.. store.Select(one => one.Id)]);
        });
        // The nodes delete the copies that they no longer need.
        Sleep(5_000);
        return machine;
    }

    /// <summary>Starts a client on a new host.</summary>
    /// <returns>Waits for the end of the client.</returns>
    public Action Begin(IEnumerable<Machine> machines, Func<Clerk, Task> work)
    {
        Task? running = null;
        var options = new ClerkOptions { ClusterId = Cluster, Endpoints = AddressesOf(machines), IsInMember = true };
        var host = World.AddNode($"c{++_clients}", platform => running = work(new Clerk(platform, options)));
        host.Start();
        return () =>
        {
            Await("the end of a client", () => running is { IsCompleted: true });
            host.Crash(isPowerLoss: false);
            running!.GetAwaiter().GetResult();
        };
    }

    /// <summary>Runs a client to its end.</summary>
    public void Ask(IEnumerable<Machine> machines, Func<Clerk, Task> work) => Begin(machines, work)();

    /// <summary>Gives all keys a value.</summary>
    /// <returns>The highest revision.</returns>
    public long PutAll(IEnumerable<Machine> machines, string value)
    {
        long revision = 0;
        Ask(machines, async clerk =>
        {
            for (var key = 0; key < Keys; key++)
                revision = Math.Max(revision, await clerk.PutAsync($"key{key}", value));
        });
        return revision;
    }

    /// <summary>Checks that all keys have a value, except those that are lost.</summary>
    public void CheckAll(IEnumerable<Machine> machines, string value, Func<string, bool>? isLost = null) =>
        Ask(machines, async clerk =>
        {
            foreach (var key in Enumerable.Range(0, Keys).Select(number => $"key{number}"))
                Assert.Equal(isLost?.Invoke(key) == true ? null : value, await clerk.GetStringAsync(key));
        });

    public void Save(IEnumerable<Machine> machines) =>
        Ask(machines, clerk => StoreBackup.SaveAsync(clerk, Backups, "backup"));

    /// <summary>Restores the backup into a new directory of each machine, and starts the new cluster.</summary>
    public void Restore(Machine[] machines, long? bump = null)
    {
        foreach (var machine in machines)
        {
            machine.Directory += "2";
            machine.Run(platform => StoreBackup.RestoreAsync(
                Backups, "backup", machine.Options, MembersOf(machines), platform.Disk, bump));
        }

        Serve(machines);
    }

    /// <summary>Recovers a store on a machine, with copies of the directories of other survivors.</summary>
    /// <returns>The missing shards.</returns>
    public IReadOnlyList<int> Recover(Machine machine, long? bump, params Machine[] survivors)
    {
        IReadOnlyList<int> missing = [];
        IDisk[] copies = [.. survivors.Select(Copy)];
        machine.Run(async platform =>
        {
            using var recovery = await StoreRecovery.OpenAsync(machine.Options, 0, platform.Disk);
            foreach (var copy in copies)
                await recovery.AddSurvivorAsync(copy);
            missing = recovery.MissingShards;
            await recovery.CompleteAsync(platform.Entropy, bump);
        });
        machine.Serve();
        return missing;
    }

    /// <summary>Like <see cref="Recover"/>, but replaces the backup, and starts nothing.</summary>
    public void RecoverToBackup(Machine machine, params Machine[] survivors)
    {
        IDisk[] copies = [.. survivors.Select(Copy)];
        machine.Run(async platform =>
        {
            using var recovery = await StoreRecovery.OpenAsync(machine.Options, 0, platform.Disk);
            foreach (var copy in copies)
                await recovery.AddSurvivorAsync(copy);
            await recovery.SaveAsync(Backups, "backup");
        });
    }

    /// <summary>Lets a firewall refuse or allow new connections in one direction.</summary>
    public void SetRefusals(Machine[] diallers, Machine[] receivers, bool refuses)
    {
        foreach (var dialler in diallers)
        {
            foreach (var receiver in receivers)
                World.Network.Link(dialler.Host.Index, receiver.Host.Index).Refuses = refuses;
        }
    }

    private KvServerOptions OptionsOf(Machine machine) => new()
    {
        ClusterId = Cluster,
        Address = machine.Address,
        Storage = new StorageOptions { SegmentBytes = SegmentBytes, SnapshotChunkBytes = 512 },
        Replica = new ReplicaOptions
        {
            Raft = new RaftOptions { Id = machine.Member.Id },
            SnapshotEveryEntries = SnapshotEveryEntries,
            SnapshotLogPercent = 0,
            TrailingEntries = 5,
        },
    };

    private PlainFiles Copy(Machine machine)
    {
        var path = Directory.CreateDirectory(Path.Combine(_directory, machine.Address)).FullName;
        machine.Run(async platform =>
        {
            foreach (var name in await platform.Disk.ListAsync())
                Write(name, await StorageInspection.ReadAsync(platform.Disk, name));
        });
        return new PlainFiles(path, isReadOnly: false);

        void Write(string name, byte[] bytes) => File.WriteAllBytes(Path.Combine(path, name), bytes);
    }
}
