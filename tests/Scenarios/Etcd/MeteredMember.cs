using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Clients.Etcd;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A single member with the etcd API that takes no snapshots, so all its work is that of requests.</summary>
internal sealed record MeteredMember(Rig Rig, KvServer Server, EtcdServices Services)
{
    public long Revision => Server.StateMachine.Revision;

    public static void Run(Func<MeteredMember, Task> test, KvOptions? store = null) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Adapt = platform => platform with { LiveHeapBytes = _ => 0 },
            Configure = options => options with
            {
                KeyValue = store ?? new(),
                Storage = new() { SegmentBytes = 1 << 20 },
                Replica = options.Replica with { SnapshotEveryEntries = 1_000_000 },
            },
        };
        await cluster.StartAsync();
        var hasher = new QuickHasher(rig.Platform, () => 0);
        using var services = new EtcdServices(cluster.Leader, cluster.OptionsOf(1), rig.Platform, new(), hasher);
        await rig.SleepAsync(Rig.Moment);
        await test(new MeteredMember(rig, cluster.Leader, services));
    });

    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>The keys that begin with a name and a slash.</summary>
    public static RangeRequest Below(string name) => new() { Key = Bytes($"{name}/"), RangeEnd = Bytes($"{name}0") };

    public static DeleteRangeRequest Delete(RangeRequest range) => new() { Key = range.Key, RangeEnd = range.RangeEnd };

    public static WatchRequest Watch(RangeRequest range, long from = 0) =>
        new() { CreateRequest = new() { Key = range.Key, RangeEnd = range.RangeEnd, StartRevision = from } };

    /// <summary>A compare that looks at the value of each key in a range, and holds.</summary>
    public static Compare CompareAll(RangeRequest range) => new()
    {
        Key = range.Key,
        RangeEnd = range.RangeEnd,
        Target = Compare.Types.CompareTarget.Value,
        Result = Compare.Types.CompareResult.NotEqual,
        Value = Bytes("other"),
    };

    public LabCall Begin(IMessage request) => new(Services, request, login: null);

    /// <summary>Makes a call, and waits until the member is idle. A stream stays open.</summary>
    public async Task<LabCall> CallAsync(IMessage request)
    {
        var call = Begin(request);
        await Rig.SleepAsync(Rig.Moment);
        if (call.End.IsCompleted)
            Assert.Null(await call.End);
        Assert.NotEmpty(call.Responses);
        return call;
    }

    /// <summary>Begins many calls, a hundred at a time.</summary>
    public async Task BeginAllAsync(int count, Func<int, IMessage> request)
    {
        foreach (var numbers in Enumerable.Range(0, count).Chunk(100))
        {
            Array.ForEach(numbers, number => Begin(request(number)));
            await Rig.SleepAsync(Rig.Moment);
        }
    }

    public Task FillAsync(string name, int keys, int valueBytes = 1, long lease = 0) => BeginAllAsync(
        keys,
        i => new PutRequest { Key = Bytes($"{name}/{i}/k"), Value = Bytes(new('v', valueBytes)), Lease = lease });
}
