using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server.Entries;

/// <summary>Three applications with heaps of their own host a class or a store, and some fill theirs.</summary>
public sealed class OutgrownVoterTests
{
    private const int HeapBytes = 8 << 20;

    private static readonly string _text = new('x', 20_000);

    private readonly MemoryBudget[] _budgets = new MemoryBudget[4];
    private readonly int[] _cachePercent = new int[4];
    private Rig _rig = null!;
    private EntryLab _lab = null!;
    private Entry _entry;
    private int _keys;

    private int Leader => _lab.Replicas.Single(each => each.Raft.Role == Role.Leader).Raft.Id.Value;

    private int Follower => (Leader % 3) + 1;

    [Theory]
    [InlineData(Entry.ClassHost, false)]
    [InlineData(Entry.ClassHost, true)]
    [InlineData(Entry.StoreHost, false)]
    [InlineData(Entry.StoreHost, true)]
    public void The_state_outgrows_one_full_heap_whose_process_lives_and_catches_up(Entry entry, bool leads) =>
        Run(entry, async () =>
        {
            var full = leads ? Leader : Follower;
            await FillAsync(full, percent: 86);

            await GrowAsync(percent: 25);

            Assert.InRange(LiveBytes(full), 0, HeapBytes * 0.93);
            var traffic = _lab.Stores[full].Node.Links.TrafficOf(new NodeId(Leader))!;
            var receivedBytes = traffic.ReceivedBytes;
            await _rig.SleepAsync(TimeSpan.FromSeconds(5));
            Assert.InRange(traffic.ReceivedBytes - receivedBytes, 1, _text.Length);
            Assert.Equal(new(MemberCondition.Stuck, ConditionCause.HeapFull), _lab[full].Condition.Report);
            Assert.Contains($"the heap of node {full} is nearly", Assert.Single((await _lab.StatusAsync(full)).Faults));
            Assert.False((await _lab.Hosted[full].Node.Health.CheckAsync()).ForReadiness().IsHealthy);

            await FillAsync(full, percent: 0);
            await _lab.SettleAsync();
            Assert.Equal(_lab[Leader].Applied, _lab[full].Applied);
            Assert.Empty((await _lab.StatusAsync(full)).Faults);
        });

    [Fact]
    public void A_burst_between_two_surveys_stops_at_the_ceiling_of_a_follower() => Run(Entry.ClassHost, async () =>
    {
        var full = Follower;
        await FillAsync(full, percent: 66);

        await GrowAsync(percent: 26);

        await _rig.SleepAsync(TimeSpan.FromSeconds(30));
        Assert.InRange(100 * _budgets[Leader].ClassBytes / HeapBytes, 24, 28);
        Assert.InRange(100 * _budgets[full].ClassBytes / HeapBytes, 10, 17);
    });

    [Theory]
    [InlineData(Entry.ClassHost)]
    [InlineData(Entry.StoreHost)]
    public void A_voter_stays_behind_until_the_whole_state_fits_also_under_a_new_leader(Entry entry) =>
        Run(entry, async () =>
        {
            var full = Follower;
            await FillAsync(full, percent: 86);
            await GrowAsync(percent: 5);
            var (leader, stored) = (Leader, _lab[full].Raft.LastIndex);
            await _lab[leader].TransferAsync(new NodeId(6 - leader - full));
            await GrowAsync(percent: 12);
            await _rig.SleepAsync(TimeSpan.FromSeconds(5));

            await FillAsync(full, percent: 72);

            Assert.NotEqual(leader, Leader);
            Assert.Equal(stored, _lab[full].Raft.LastIndex);
        });

    [Theory]
    [InlineData(Entry.ClassHost)]
    [InlineData(Entry.StoreHost)]
    public void A_state_that_keeps_its_size_leaves_nobody_behind(Entry entry) => Run(entry, async () =>
    {
        await GrowAsync(percent: 10);
        var full = Follower;
        await FillAsync(full, percent: 80);

        for (var i = 0; i < 30; i++)
        {
            await _lab.WriteAsync(_text);
            await _rig.SleepAsync(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(_lab[Leader].Applied, _lab[full].Applied);
    });

    [Theory]
    [InlineData(86)]
    [InlineData(78)]
    public void A_class_is_held_back_if_the_other_heaps_are_not_much_emptier(int otherPercent) =>
        Run(Entry.ClassHost, async () =>
        {
            var full = Follower;
            await FillAsync(6 - Leader - full, otherPercent);
            await FillAsync(full, percent: 86);

            var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => GrowAsync(percent: 10));

            Assert.Contains("is nearly full", refusal.Message);
            await _lab.SettleAsync();
            Assert.True(_lab[full].Condition.IsCurrent);
        });

    [Fact]
    public void A_class_stops_at_the_ceiling_of_followers_that_it_needs() => Run(Entry.ClassHost, async () =>
    {
        var (first, second) = (Follower, 6 - Leader - Follower);
        await FillAsync(first, percent: 55);
        await FillAsync(second, percent: 55);

        await Assert.ThrowsAsync<KvRejectedException>(() => GrowAsync(percent: 28));

        // The ceiling is 18 %. A survey may come an eighth late, and a class may then add 1 %.
        Assert.InRange(100 * _budgets[first].ClassBytes / HeapBytes, 17, 22);
    });

    [Fact]
    public void A_voter_returns_when_the_store_has_shrunk() => Run(Entry.StoreHost, async () =>
    {
        var full = Follower;
        await FillAsync(full, percent: 60);
        await GrowAsync(percent: 29);
        await _rig.SleepAsync(TimeSpan.FromSeconds(5));
        Assert.False(_lab[full].Condition.IsCurrent);

        await using var clerk = _lab.NewClerk();
        for (var key = 1; key <= _keys; key++)
            await clerk.DeleteAsync($"key{key}");

        await _lab.SettleAsync();
        Assert.Equal(_lab[Leader].Applied, _lab[full].Applied);
    });

    [Fact]
    public void A_voter_heeds_the_notice_of_a_leader_that_it_does_not_know_yet() => Run(Entry.StoreHost, async () =>
    {
        var (full, other) = (Follower, 6 - Leader - Follower);
        await FillAsync(full, percent: 86);
        var link = _lab.Stores[other].Node.Links.LinkTo(new NodeId(full), _lab[other].Raft.Configuration)!;
        link.Connect();
        await _rig.SleepAsync(TimeSpan.FromSeconds(1));

        link.Send(new HeapReport(HeapBytes, IsLeftBehind: false, OutgrownBytes: HeapBytes / 4), GroupId.First);

        await _rig.SleepAsync(TimeSpan.FromSeconds(1));
        Assert.NotNull(_lab[full].Owner.LackOfMemory);
    });

    [Fact]
    public void Overwrites_in_progress_are_no_growth() => Run(Entry.StoreHost, async () =>
    {
        await GrowAsync(percent: 10);
        await _lab.WriteAsync(_text);
        var full = Follower;
        await FillAsync(full, percent: 78);

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => _lab.WriteAsync(_text, times: 3)));

        await _lab.SettleAsync();
        Assert.Equal(_lab[Leader].Applied, _lab[full].Applied);
    });

    [Fact]
    public void A_put_to_the_servers_of_a_class_passes_beside_one_full_heap() => Run(Entry.ClassHost, async () =>
    {
        await FillAsync(Follower, percent: 86);
        await using var clerk = _lab.NewClerk();

        await clerk.PutAsync("key", "value");

        Assert.Equal("value", await clerk.GetStringAsync("key"));
    });

    [Fact]
    public void A_slow_leader_has_successors_if_all_have_little_memory() => Run(Entry.ClassHost, async () =>
    {
        for (var id = 1; id <= 3; id++)
            await FillAsync(id, percent: 70);

        Assert.Equal(2, _lab[Leader].Leadership.Candidates(HandOverCause.AppliesSlowly).Count());
    });

    [Fact]
    public void A_class_outgrows_a_voter_that_is_being_removed() => Run(Entry.ClassHost, async () =>
    {
        var (leader, full) = (Leader, Follower);
        var status = await _lab.StatusAsync(leader);
        await FillAsync(leader, percent: 78);
        await FillAsync(full, percent: 86);
        await Assert.ThrowsAsync<KvRejectedException>(() => GrowAsync(percent: 10));
        await _rig.SleepAsync(TimeSpan.FromSeconds(30));
        var change = _lab[leader].ChangeMembershipAsync([new(MemberChangeKind.Remove, new NodeId(full))], false);
        for (var i = 0; i < 1000 && !_lab[leader].Raft.Configuration.IsJoint; i++)
            await Task.Yield();
        Assert.True(_lab[leader].Raft.Configuration.IsJoint);

        _cachePercent[leader] = 0;

        Assert.Empty(_lab[leader].Owner.CompleteStatus(status).Faults);
        await change;
    });

    private void Run(Entry entry, Func<Task> test) => Rig.Run(async rig =>
    {
        var started = 0;
        _rig = rig;
        _entry = entry;
        _lab = new EntryLab(rig, entry)
        {
            Adapt = platform =>
            {
                var id = ++started;
                _budgets[id] = new MemoryBudget(HeapBytes, () => LiveBytes(id));
                return platform with { Memory = _budgets[id], LiveHeapBytes = _ => LiveBytes(id) };
            },
        };
        await _lab.FoundAsync();
        await test();
    });

    private long LiveBytes(int id) => ((long)HeapBytes * _cachePercent[id] / 100) + _budgets[id].UnmovableBytes;

    private async Task FillAsync(int id, int percent)
    {
        _cachePercent[id] = percent;
        await _rig.SleepAsync(TimeSpan.FromSeconds(5));
    }

    private async Task GrowAsync(int percent)
    {
        await using var clerk = _lab.NewClerk();
        var text = _text;
        // A class counts with its objects and its snapshot.
        var bytesPerText = text.Length * (_entry == Entry.ClassHost ? 3 : 1);
        for (var left = HeapBytes / 100 * percent / bytesPerText; left > 0; left--)
        {
            if (_entry == Entry.ClassHost)
                await new ReplicatedClient<Notes>(clerk).CallAsync(notes => notes.Add(text));
            else
                await clerk.PutAsync($"key{++_keys}", text);
        }
    }
}
