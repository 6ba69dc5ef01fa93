using System.Collections.Immutable;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Rigs;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Users are told of what pauses or stops the servers of a class.</summary>
public sealed class ClassPauseTests
{
    [Fact]
    public void A_long_pause_is_logged_with_its_cause() => ClassLab.Run<Pages>(async lab =>
    {
        await lab.Client<Pages>().CallAsync(p => p.Take(new(1)));
        Assert.Equal(0, lab.Logged("have paused"));
        var leader = lab.Cluster.Leader;
        lab.ReplaceWorker(leader, job => ClassLab.AfterAsync(lab.Rig, Rig.Ms(1500), job));
        leader.Replica.Snapshots.TakeNow();
        await lab.Rig.SleepAsync(Rig.Ms(2000));
        Assert.Equal(1, lab.Logged("the calls of Pages have paused 1.5 s for a snapshot"));
        Assert.Equal(1, lab.Logged("the setting KeepShadow"));
    });

    [Theory]
    [InlineData(typeof(SameFields), true)]
    [InlineData(typeof(MoreFields), false)]
    public void A_version_converts_only_what_it_changes(Type newer, bool keepsObjects)
    {
        var old = ReplicatedClass.ForServer(typeof(Pages));
        var code = ReplicatedClass.ForServer(newer);
        var instance = code.Create(old.Newest);
        instance.Run(old.Find("Plan")!.Encode(["path"], old.Rules));
        var timer = instance.NextTimer;
        var upgraded = instance.Upgrade(code.Newest, convertsTimers: true);
        Assert.Same(timer, instance.NextTimer);
        Assert.Equal(keepsObjects, ReferenceEquals(instance.Value, upgraded.Value));
    }

    [Fact]
    public void A_test_warns_of_a_number_that_stops_the_servers()
    {
        var test = new ClassTest<Pages>().Call((p, _) => p.Take(new(1)))
            .OnWarning(warning => throw new InvalidDataException(warning));
        var warning = Assert.Throws<InvalidDataException>(() => test.Run(lastSeed: 1));
        Assert.StartsWith("one call Take({\"Max\":2147483647}) stops", warning.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_test_store_names_the_exception_that_has_stopped_it()
    {
        await using var test = await ReplicatedTestStore.StartAsync<Pages>();
        for (var call = 0; call < 2; call++)
        {
            var refusal = await Assert.ThrowsAsync<ClerkRefusedException>(
                () => test.Client.CallAsync(p => p.Take(new(int.MaxValue))).WaitAsync(TimeSpan.FromMinutes(1)));
            Assert.Contains("Pages.Take has thrown OutOfMemoryException", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_test_store_names_the_timer_that_has_stopped_it()
    {
        await using var test = await ReplicatedTestStore.StartAsync<Pages>();
        await test.Client.CallAsync(p => p.Plan("prices.csv"));
        var stop = await Assert.ThrowsAsync<InvalidOperationException>(() => test.AdvanceAsync(TimeSpan.FromHours(2)));
        Assert.Contains("Pages.Read has thrown FileNotFoundException", stop.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_argument_may_call_a_method_that_takes_a_span() => ClassLab.Run<Pages>(async lab =>
    {
        int[] sizes = [3, 4];
        Assert.Equal(2, await lab.Client<Pages>().CallAsync(p => p.Take(new(sizes.ToImmutableArray().Length))));
    });

    private sealed record Page(int Max);

    [ClassVersion(1)]
    private class Pages
    {
        private int _room;

        public int Take(Page page) => _room = new List<string>(page.Max).Capacity;

        public long Plan(string path) => Replicated.CallAt(Replicated.Time.GetUtcNow().AddHours(1), () => Read(path));

        [Timer]
        public void Read(string path) => throw new FileNotFoundException($"{_room}", path);
    }

    [ClassVersion(2)]
    private sealed class SameFields : Pages
    {
        public int TakeOne() => Take(new(1));
    }

    [ClassVersion(2)]
    private sealed class MoreFields : Pages
    {
        public int Added { get; set; }
    }
}
