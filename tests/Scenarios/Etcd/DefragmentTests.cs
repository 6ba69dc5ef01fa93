using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The recipe of etcd's operators: delete, compact at the revision of the deletion, and defragment.</summary>
public sealed class DefragmentTests
{
    private const int Keys = 40;
    private const int ValueBytes = 5_000;

    private LabCluster _cluster = null!;
    private KvServer _server = null!;

    private EtcdServices Member => _cluster.EtcdOf(_server);

    private KvStateMachine Store => _server.StateMachine;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_frees_the_values_and_keeps_the_deletions(bool hasSnapshotOfLastEntry) => Run(async rig =>
    {
        await DeleteAndCompactAsync();
        if (hasSnapshotOfLastEntry)
        {
            await rig.SleepAsync(Rig.Moment);
            await _server.Disk.ReclaimAsync();
        }

        await Member.AskAsync<DefragmentResponse>(new DefragmentRequest());

        Assert.InRange(_server.Replica.Snapshots.NewestBytes, 1, ValueBytes);
        Assert.InRange(Store.State.Scratch!.Bytes, 0, ValueBytes);
        var measured = (Store.SettledHistoryBytes, Store.CompactableBytes);
        await RestartAsync();
        Assert.Equal(measured, (Store.SettledHistoryBytes, Store.CompactableBytes));
        Assert.Equal(_cluster.Leader.StateMachine.StateHash, Store.StateHash);
        Assert.Equal(Keys, EventsOf(Store).Count(change => change is { IsDelete: true, Previous: null }));
        Assert.Equal(Keys, EventsOf(_cluster.Leader.StateMachine).Count(change => change.Previous is not null));
    });

    [Fact]
    public void Later_revisions_and_a_write_in_the_same_revision_keep_their_values() => Run(async _ =>
    {
        await using var clerk = _cluster.NewClerk();
        KvRequest[] writes = [KvRequest.Delete("k/0"), KvRequest.Put("k/1", "new"), KvRequest.Delete("k/1")];
        var revision = (await clerk.ExecuteAsync(KvRequest.Transact(new([], writes, [])))).Revision;
        await clerk.ExecuteAsync(KvRequest.Delete("k/2"));
        await clerk.ExecuteAsync(KvRequest.Compact(revision));

        await Member.AskAsync<DefragmentResponse>(new DefragmentRequest());

        Assert.Equal([null, ValueBytes, 3, ValueBytes], EventsOf(Store).Select(each => each.Previous?.Value.Length));
        Assert.Equal("new", EventsOf(Store)[1].Item.GetString());
    });

    [Fact]
    public void An_open_reader_keeps_the_values_until_the_next_defragmentation() => Run(async rig =>
    {
        await rig.SleepAsync(Rig.Moment);
        var view = new KvView(Store.State, new KvScan(), Store.History.End);
        await DeleteAndCompactAsync();

        await Member.AskAsync<DefragmentResponse>(new DefragmentRequest());

        var read = 0;
        while (view.Read(mostItems: Keys) is { } page)
            read += page.Sum(item => item.Value.Length);
        Assert.Equal(Keys * ValueBytes, read);
        await Member.AskAsync<DefragmentResponse>(new DefragmentRequest());
        Assert.InRange(_server.Replica.Snapshots.NewestBytes, 1, ValueBytes);
    });

    private static IReadOnlyList<KvEvent> EventsOf(KvStateMachine store) =>
        store.ReadEvents(new KvScan(), store.OldestRevision).Events!.Changes;

    /// <summary>Half of the values are in memory, so the deletion copies some and takes over others.</summary>
    private void Run(Func<Rig, Task> test) => Rig.Run(async rig =>
    {
        _cluster = new LabCluster(rig, 3)
        {
            Etcd = new(),
            Configure = options => options with
            {
                KeyValue = new()
                {
                    Sizes = new Sizes { HistoryBlockBytes = 3 * ValueBytes },
                    ValueMemory = new ValueMemory(Keys * ValueBytes / 2, () => new LabScratchFile()),
                },
            },
        };
        await _cluster.StartAsync();
        _server = _cluster.Follower;
        for (var key = 0; key < Keys; key++)
            await Member.PutAsync($"k/{key}", ValueBytes);
        await test(rig);
    });

    private async Task DeleteAndCompactAsync()
    {
        var deleted = await Member.AskAsync<DeleteRangeResponse>(Delete(Below("k")));
        await Member.AskAsync<CompactionResponse>(new CompactionRequest { Revision = deleted.Header.Revision });
    }

    private async Task RestartAsync()
    {
        var id = _server.Replica.Raft.Id.Value;
        await _cluster.StopAsync(id);
        await _cluster.StartAsync(id);
        await _cluster.SettleAsync();
        _server = _cluster.Servers[id - 1];
    }
}
