using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Fills the memory of two members with keys, and frees it again. The smaller member sets the limit. The leader must
/// warn before it, refuse only at it, and count what a recount finds.
/// </summary>
internal sealed class SpaceDrill(Rig rig)
{
    private const int LimitBytes = 20_000;
    private const int ValueBytes = 200;

    /// <summary>A key with its record in the history, and some room for the result that its session keeps.</summary>
    private const int WriteBytes = ValueBytes + 500;

    private readonly LabCluster _cluster = new(rig, 2);
    private readonly int _otherLimit = rig.Any(0, 2 * LimitBytes);
    private readonly bool _hasAlarms = rig.OneIn(2);
    private readonly long _share = MemoryAccount.StoreShareOf(LimitBytes);

    public async Task RunAsync()
    {
        _cluster.Configure = options => options with
        {
            KeyValue = new KvOptions
            {
                Memory = new MemoryAccount(options.Replica.Raft.Id.Value == 1 ? LimitBytes : _otherLimit),
                MaxHistoryBytes = _hasAlarms ? 0 : int.MaxValue,
            },
        };
        await _cluster.StartAsync();
        await using var clerk = _cluster.NewClerk();
        var leader = _cluster.Leader;
        var keys = await FillAsync(clerk, "a");
        rig.Says(
            "the log of a full store",
            $"{rig.Lines.SingleOrDefault(line => line.Event is "LogFull" or "LogRefusal")}",
            "that n1 has");
        var alarm = new KvAlarm(KvAlarmKind.NoSpace, Member: 1);
        rig.Require(
            leader.StateMachine.Alarms.Raised.SequenceEqual(_hasAlarms ? [alarm] : []),
            "a full store has other alarms");

        var revision = 0L;
        for (var key = 0; key < keys; key++)
            revision = (await clerk.DeleteAsync($"a{key}")).Revision;
        Recount(leader);
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        rig.Equal("the number of a follower's proposals", _cluster.Follower.Replica.Proposals.Failed, 0L);
        var oldest = leader.StateMachine.OldestRevision;
        rig.Between("the oldest revision", oldest, _hasAlarms ? 1 : 2, _hasAlarms ? 1 : revision - 1);
        await clerk.ExecuteAsync(KvRequest.Compact(revision));
        await leader.ProposeAsync(LabCluster.Command(alarm.ToRequest(isRaised: false)));
        rig.Between("the number of keys that fit again", await FillAsync(clerk, "b"), keys - 1, keys + 1);
        await _cluster.EndAsync(clerk);
    }

    /// <returns>The number of keys that fit.</returns>
    private async Task<int> FillAsync(Clerk clerk, string prefix)
    {
        var leader = _cluster.Leader;
        var keys = 0;
        while (await Rig.FailureOfAsync(() => clerk.PutAsync($"{prefix}{keys}", new byte[ValueBytes]).AsTask()) is null)
        {
            keys++;
            var used = Recount(leader);
            rig.Between("the memory of the store", used, 1, _share);
            var status = AdministrationService.StatusOf(leader.Node, leader.Replica);
            rig.Equal($"the warning at {used} bytes", status.IsShortOfMemory, used >= _share * 0.8);
            if (status.IsShortOfMemory)
                rig.Says(
                    "the warning", status.Warnings.Single(), $"fill {100 * used / _share} % of the 0 MiB that node 1");
        }

        rig.Between("the memory of a store that refuses a write", Recount(leader), _share - WriteBytes, _share);
        return keys;
    }

    /// <returns>The bytes in the store's share. A history that shrinks by itself has a seventh.</returns>
    private long Recount(KvServer server)
    {
        var store = server.StateMachine;
        var deleted = store.State.Deleted.InKeyOrder().ToList();
        var deletedBytes = deleted.Sum(entry => KvEntry.ObjectsBytes + entry.Key.Length);
        var account = server.Node.Memory;
        rig.Equal(
            "the memory of the history",
            account.BytesOf(MemoryUse.History),
            store.History.ResidentBytes + deletedBytes);
        // Each revision has one record here. The server takes the mean length of the deleted keys.
        var indexBytes = (store.Revision - store.OldestRevision) * HistoryBlock.IndexBytes;
        var compactable = store.State.Memory.CompactableBytes;
        rig.Between("its compactable part", compactable - indexBytes, deletedBytes - deleted.Count, deletedBytes);
        return account.BytesOf(MemoryUse.Keys) + (_hasAlarms ? compactable : _share / 7);
    }
}
