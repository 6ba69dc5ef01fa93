using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Leaves a server exactly the memory or the quota for one write, or a byte less. A full store must refuse what takes
/// memory, accept what frees it, and say so in its log now and then.
/// </summary>
internal sealed class QuotaDrill(Rig rig)
{
    private const int LongBytes = 2000;

    /// <summary>What a write counts beside its key and value: against the quota, and against the memory.</summary>
    private const int QuotaBytes = 256;
    private const int MemoryBytes = KvEntry.ObjectsBytes + MovableBytes.ObjectBytes + HistoryBlock.IndexBytes;

    private readonly LabCluster _cluster = new(rig, 1);

    private KvServer Server => _cluster.Servers[0];

    public async Task RunAsync()
    {
        await using var clerk = await StartAsync(maxHistoryBytes: int.MaxValue, ProtocolVersions.Supported.Newest);
        await ShrinkAsync(clerk);
        await _cluster.StopAsync(1);
        await using var next =
            await StartAsync(0, rig.Any(ProtocolVersions.WithHistory, ProtocolVersions.WithEtcdRules));
        await OverflowAsync(next, ofQuota: false);
        await OverflowAsync(next, ofQuota: true);
    }

    private static KvRequest Put(KvKey key, int bytes) => KvRequest.Put(key, new byte[bytes]);

    private async Task<Clerk> StartAsync(int maxHistoryBytes, int protocol)
    {
        _cluster.Configure = options => options with
        {
            Versions = new(1, protocol),
            KeyValue = new KvOptions
            {
                Memory = new MemoryAccount(1 << 20),
                ValueMemory = new ValueMemory(1 << 20, () => new LabScratchFile()),
                MaxHistoryBytes = maxHistoryBytes,
            },
        };
        await _cluster.StartAsync();
        var clerk = _cluster.NewClerk();
        await clerk.ExecuteAsync(Put("long", LongBytes));
        await clerk.ExecuteAsync(Put("short", 100));
        return clerk;
    }

    /// <summary>Counts other keys of the node, as those of another shard would be.</summary>
    private void LeaveRoom(long bytes) => Server.Node.Memory.Add(MemoryUse.Keys, Server.Memory.RoomBytes - bytes);

    private async Task ShrinkAsync(Clerk clerk)
    {
        var cost = MemoryBytes + 1;
        LeaveRoom((2 * cost) - 1);
        var first = Server.ProposeAsync(LabCluster.Command(Put("a", LongBytes))).AsTask();
        var second = await Server.ProposeAsync(LabCluster.Command(Put("b", 0)));
        rig.Equal("the answer to a write that may not fit", second.Status, KvStatus.Busy);
        await first;
        LeaveRoom(2 * cost);
        first = Server.ProposeAsync(LabCluster.Command(Put("a", LongBytes))).AsTask();
        second = await Server.ProposeAsync(LabCluster.Command(Put("b", 0)));
        rig.Require(second.Status != KvStatus.Busy, "a write waits although it fits beside the one in progress");
        await first;

        LeaveRoom(-LongBytes);
        rig.Lines.Clear();
        await RequireAsync(clerk, Put("short", 100), isRefused: false);
        await RequireAsync(clerk, Put("long", LongBytes - 1), isRefused: false);
        await RequireAsync(clerk, Put("long", 100), isRefused: true);
        var removal = rig.Any(KvRequest.Delete("long"), KvRequest.DeleteRange(KvScan.Of("long")));
        var growth = rig.Any(Put("new", 1), Put("short", 500), KvRequest.Append("short", "v"));
        await RequireAsync(clerk, KvRequest.Transact(new([], [removal, growth], [])), isRefused: true);

        // The found value enlarges the store until the next request. No key may take its place.
        await clerk.CompareAndSwapAsync("short", null, new byte[1]);
        await RequireAsync(clerk, Put("short", 350), isRefused: true);
        await RequireAsync(clerk, KvRequest.Transact(new([], [removal, Put("short", 1)], [])), isRefused: false);
        rig.Equal("the number of warnings", rig.Lines.Count, 1);
    }

    private async Task OverflowAsync(Clerk clerk, bool ofQuota)
    {
        var put = Put("key", rig.Any(1, 50));
        var writes = rig.Any(1, 2);
        var both = new KvTransaction([], [KvRequest.Delete("k")], [put, put]);
        var request = writes == 1 ? put : KvRequest.Transact(rig.Any(both, new([], both.Else, both.Then)));
        var cost = writes * ((ofQuota ? QuotaBytes : MemoryBytes) + put.Key.Length + put.Value.Length);
        await rig.SleepAsync(TimeSpan.FromMinutes(1));
        rig.Lines.Clear();
        for (var missing = 0; missing <= 1; missing++)
        {
            LeaveRoom(ofQuota ? 10 * cost : cost - missing);
            Server.Limits = new KvLimits { MaxStoreBytes = ofQuota ? Server.UsedBytes + cost - missing : 0 };
            await RequireAsync(clerk, request, isRefused: missing > 0);
            rig.Equal("the number of warnings", rig.Lines.Count, missing);
        }

        var alarm = new KvAlarm(KvAlarmKind.NoSpace, Member: 1);
        var knowsAlarms = Server.Node.Options.Versions.Newest >= ProtocolVersions.WithEtcdRules;
        rig.Same("the alarms", Server.StateMachine.Alarms.Raised, knowsAlarms ? [alarm] : []);
        await RequireAsync(clerk, KvRequest.Delete("key"), isRefused: false);
        await Server.ProposeAsync(LabCluster.Command(alarm.ToRequest(isRaised: false)));
    }

    private async Task RequireAsync(Clerk clerk, KvRequest request, bool isRefused)
    {
        var failure = await Rig.FailureOfAsync(() => clerk.ExecuteAsync(request).AsTask());
        rig.Equal($"the failure of {request}", failure?.GetType(), isRefused ? typeof(KvRejectedException) : null);
    }
}
