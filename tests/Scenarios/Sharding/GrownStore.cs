using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Procedures;

namespace RaftKv.Scenarios.Sharding;

/// <summary>A sharded store in an <see cref="OperatorLab"/>, whose nodes have only the manual's flags.</summary>
internal sealed class GrownStore(OperatorLab lab, int shards)
{
    private readonly SortedDictionary<int, Machine> _nodes = [];
    private int _keys;

    /// <summary>The limit of each node's heap; 0: none.</summary>
    public long HeapBytes { get; set; }

    public KvOptions Options { get; init; } = new();

    /// <summary>The warnings and the progress of all commands.</summary>
    public List<string> Reports { get; } = [];

    public Machine[] Running => [.. _nodes.Values.Distinct().Where(machine => machine.Node is not null)];

    public Machine this[int id] => _nodes[id];

    /// <summary>Founds the store on three nodes, and lets the others join through the first.</summary>
    public GrownStore GrowTo(int nodes)
    {
        Machine[] founders = [Add(1), Add(2), Add(3)];
        foreach (var machine in founders)
        {
            OperatorLab.Init(machine, OperatorLab.MembersOf(founders), shards);
            machine.Serve(shards: 0, joins: false, founders);
        }

        Read();
        for (var id = founders.Length + 1; id <= nodes; id++)
        {
            var node = Start(id);
            Run(administrator => administrator.JoinAsync([node]));
        }

        lab.Sleep(2_000);
        return this;
    }

    /// <summary>Starts a node with an empty directory, on a new machine or on that of another node.</summary>
    public ShardNode Start(int id, Machine? machine = null)
    {
        machine ??= Add(id);
        machine.Stop();
        machine.Id = id;
        machine.Directory += "new";
        _nodes[id] = machine;
        Restart(id);
        return new ShardNode(id, machine.Address);
    }

    public void Restart(int id) => _nodes[id].Serve(shards, joins: true, _nodes[1]);

    public ShardMap Read() => Run(administrator => administrator.ReadAsync());

    public ShardMap Run(Func<ShardAdministrator, Task<ShardMap>> command, bool force = false)
    {
        ShardMap? map = null;
        lab.Ask(Running, async clerk =>
        {
            await using var administrator = new ShardAdministrator(clerk) { Force = force, Reported = Reports.Add };
            map = await command(administrator);
        });
        return map!;
    }

    /// <returns>The voters of the controller after the changes.</returns>
    public int[] ChangeController(params MemberChange[] changes)
    {
        Configuration? members = null;
        lab.Ask(Running, async clerk => members = await clerk.ChangeMembersAsync(changes));
        return [.. members!.Voters.Select(voter => voter.Value)];
    }

    /// <summary>Writes new keys until a condition holds. Full shards refuse theirs.</summary>
    public void FillUntil(Func<bool> isEnough) => lab.Ask(Running, async clerk =>
    {
        for (var key = 0; key < 1_000 && !isEnough(); key++)
        {
            try
            {
                await clerk.PutAsync($"fill{key}", new string('v', 500));
            }
            catch (KvRejectedException full) when (full.Refusal?.Reason == KvReason.StoreFull)
            {
                continue;
            }
        }
    });

    /// <summary>Writes new keys to some shards at the same time, until each refuses or has got a number.</summary>
    /// <returns>The messages of the refusals.</returns>
    public List<string> Fill(int[] filled, int keys = 1_000)
    {
        List<string> refusals = [];
        lab.Ask(Running, async clerk =>
        {
            foreach (var writer in filled.Select(shard => WriteAsync(clerk, shard)).ToArray())
                await writer;
        });
        return refusals;

        async Task WriteAsync(Clerk clerk, int shard)
        {
            try
            {
                for (var key = 0; key < keys; key++)
                    await clerk.PutAsync($"{TagOf(shard)}{_keys++}", new string('v', 900));
            }
            catch (KvRejectedException full) when (full.Refusal?.Reason == KvReason.StoreFull)
            {
                refusals.Add(full.Message);
            }
        }
    }

    /// <summary>Puts the first shards on the given nodes.</summary>
    public GrownStore Place(params int[][] places)
    {
        foreach (var (index, nodes) in places.Index())
            Run(administrator => administrator.MoveAsync(index + 1, nodes), force: true);
        lab.Sleep(3_000);
        return this;
    }

    public string TagOf(int shard) => $"{{{ShardProcedures.KeyIn(shard, shards)}}}";

    public long StoreBytesOn(int id) => _nodes[id].Shards!.Shards.Sum(shard => shard.UsedBytes);

    public long KeysBytesOn(int id) => _nodes[id].Server!.Node.Memory.BytesOf(MemoryUse.Keys);

    public string HealthOf(int id)
    {
        HealthReport? report = null;
        _nodes[id].Post(async server => report = await server.Node.Health.CheckAsync());
        return report!.ToText();
    }

    private Machine Add(int id)
    {
        var machine = lab.NewMachine(id);
        machine.Configure = node => node with
        {
            Server = node.Server with { KeyValue = Options with { Memory = new MemoryAccount(HeapBytes) } },
        };
        _nodes[id] = machine;
        return machine;
    }
}
