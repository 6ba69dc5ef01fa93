using System.IO.Hashing;
using System.Text;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Servers differ only in values, whether their class has a version or not.</summary>
public abstract class SpellingTests<TOld, TReworded, TLenient>
    where TOld : Till
    where TReworded : Till
    where TLenient : Till
{
    [Fact]
    public void A_reworded_refusal_stops_no_server() => ClassLab.Run<TOld>(async lab =>
    {
        for (var id = 1; id <= 3; id++)
        {
            await RefuseAsync(lab);
            await lab.DeployAsync<TReworded>(id);
            Assert.Empty(lab.Faults);
            await lab.LeadAsync(id);
            Assert.Equal("insufficient funds", await RefuseAsync(lab));
        }

        await lab.Client<TOld>().CallAsync(till => till.Take(1));
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
        Assert.NotEqual(0UL, Assert.Single(lab.Cluster.Servers.Select(ComparedHashOf).Distinct()));
    });

    [Fact]
    public void A_snapshot_between_a_reworded_refusal_and_its_hash_stops_no_server() => ClassLab.Run<TOld>(async lab =>
    {
        await lab.DeployAsync<TReworded>(1);
        await lab.LeadAsync(2);
        var follower = lab.Server(1);
        follower.StateMachine.State.Class.Ran += (_, _) => _ = SnapshotSoonAsync();
        await RefuseAsync(lab);
        await lab.RestAsync();
        Assert.NotEqual(LogIndex.Zero, follower.Replica.Raft.Snapshot.Index);

        await lab.DeployAsync<TReworded>(1);
        await lab.Client<TOld>().CallAsync(till => till.Take(1));
        await lab.RestAsync();

        Assert.Empty(lab.Faults);
        Assert.Single(lab.Cluster.Servers.Select(ComparedHashOf).Distinct());

        async Task SnapshotSoonAsync()
        {
            await Task.Yield();
            follower.Replica.Snapshots.TakeNow();
        }
    });

    [Fact]
    public void A_longer_refusal_in_a_session_changes_no_write_at_the_quota() => ClassLab.Run<TOld>(
        async lab =>
        {
            await lab.DeployAsync<TReworded>(1);
            await lab.LeadAsync(2);
            await RefuseAsync(lab);

            var writer = lab.Cluster.NewClerk();
            var length = 6000;
            var refused = await Assert.ThrowsAsync<KvRejectedException>(async () =>
            {
                for (; length < 8000; length++)
                    await writer.PutAsync("key", new string('v', length));
            });
            await writer.PutAsync("key", new string('w', length - 1));
            await lab.RestAsync();

            Assert.Equal(KvReason.StoreFull, refused.Refusal?.Reason);
            Assert.Single(lab.Cluster.Servers.Select(server => server.StateMachine.Revision).Distinct());
            Assert.All(lab.Cluster.Servers, server => Assert.InRange(server.StateMachine.MemoryBytes, 6000, 8400));
        },
        lab => lab.QuotaBytes = 8000);

    [Fact]
    public void Concurrent_writes_beside_a_class_keep_to_the_quota() => ClassLab.Run<TOld>(
        async lab =>
        {
            var value = new string('v', 1000);

            var failures = await Task.WhenAll(Enumerable.Range(0, 20).Select(
                key => Record.ExceptionAsync(async () => await lab.Clerk.PutAsync($"{key}", value)).AsTask()));

            Assert.All(
                failures.OfType<Exception>(),
                failure => Assert.Equal(KvReason.StoreFull, ((KvRejectedException)failure).Refusal?.Reason));
            // A key counts with 1,200 bytes. The session's results count too, but are never refused.
            Assert.InRange(lab.Cluster.Leader.StateMachine.KeyCount, 4, 6);
        },
        lab => lab.QuotaBytes = 8000);

    [Fact]
    public void A_call_that_is_no_longer_refused_is_a_difference() => ClassLab.Run<TOld>(async lab =>
    {
        await RefuseAsync(lab);
        await lab.RestAsync();
        await lab.DeployAsync<TLenient>(1);
        Assert.Contains("differs", Assert.Single(lab.Faults), StringComparison.Ordinal);
    });

    [Fact]
    public void So_are_several_that_the_log_confirms_together() => ClassLab.Run<TOld>(async lab =>
    {
        await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => RefuseAsync(lab)));
        await lab.RestAsync();

        await lab.DeployAsync<TLenient>(1);

        Assert.Equal(1, lab.Server(1).StateMachine.State.Class.Comparison.Difference?.FirstCall);
    });

    [Fact]
    public void Calls_that_overlap_a_reworded_refusal_leave_one_digest() => ClassLab.Run<TOld>(async lab =>
    {
        await lab.DeployAsync<TReworded>(1);
        await lab.LeadAsync(2);
        lab.Rig.Host.DiskFaults.MeanLatency = Rig.Ms(2);

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async caller =>
        {
            await lab.Rig.SleepAsync(Rig.Ms(caller));
            for (var call = 0; call < 5; call++)
                await (caller == 0 ? RefuseAsync(lab) : (Task)lab.Client<TOld>().CallAsync(till => till.Take(1)));
        }));
        await lab.RestAsync();

        Assert.Empty(lab.Faults);
        Assert.Single(lab.Cluster.Servers.DistinctBy(server => server.StateMachine.State.Class.Digest));
    });

    [Fact]
    public void A_shared_default_makes_no_difference_after_restarts() => ClassLab.Run<TOld>(async lab =>
    {
        for (var id = 1; id <= 3; id++)
        {
            Assert.Equal(id, (await lab.Client<TOld>().CallAsync(till => till.Open())).Length);
            await lab.RestAsync();
            lab.Server(id).Replica.Snapshots.TakeNow();
            await lab.RestAsync();
            await lab.DeployAsync<TOld>(id);
        }

        await lab.Client<TOld>().CallAsync(till => till.Open());
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
        Assert.True(lab.Cluster.Servers.Select(ComparedHashOf).Where(hash => hash != 0).Distinct().Count() <= 1);
    });

    private protected static async Task<string> RefuseAsync(ClassLab lab) =>
        (await Assert.ThrowsAsync<CommandRefusedException>(() => lab.Client<TOld>().CallAsync(till => till.Take(1000))))
        .Message;

    private static ulong ComparedHashOf(RaftKv.Server.KvServer server) =>
        ((IStateMachine<KvResult>)server.StateMachine).StateHash;
}

public sealed class UnversionedSpellingTests : SpellingTests<Till, RewordedTill, LenientTill>;

public sealed class VersionedSpellingTests
    : SpellingTests<VersionedSpellingTests.Old, VersionedSpellingTests.Reworded, VersionedSpellingTests.Lenient>
{
    [Fact]
    public void A_reworded_refusal_of_a_timer_stops_no_server() => ClassLab.Run<Old>(async lab =>
    {
        await lab.Client<Old>().CallAsync(till => till.TakeSoon(1000));
        await lab.RestAsync();
        Assert.Equal(3, lab.Logged("has refused its call"));
        await lab.DeployAsync<Reworded>(1, 2, 3);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_shared_default_in_the_arguments_of_a_timer_makes_no_difference() => ClassLab.Run<Planner>(async lab =>
    {
        await lab.Client<Planner>().CallAsync(till => till.Open());
        await lab.RestAsync();
        lab.Server(1).Replica.Snapshots.TakeNow();
        await lab.RestAsync();
        await lab.DeployAsync<Planner>(1);

        await lab.Client<Planner>().CallAsync(till => till.Plan());
        await lab.RestAsync();

        var timers = lab.Cluster.Servers.ConvertAll(
            server => ((ClassInstance)server.StateMachine.State.Class.Object.Instance).Survey().Fields[0]);
        Assert.Equal(2, timers.DistinctBy(field => field with { ValueHash = null }).Count());
        Assert.NotNull(Assert.Single(timers.Select(field => field.ValueHash).Distinct()));
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void Another_value_in_a_shared_object_is_a_difference() => ClassLab.Run<Old>(async lab =>
    {
        await lab.LeadAsync(1);
        await lab.Client<Old>().CallAsync(till => till.Open());
        await lab.Client<Old>().CallAsync(till => till.Open());
        await lab.RestAsync();

        ((Till)((ClassInstance)lab.Server(2).StateMachine.State.Class.Object.Instance).Value).Tariffs[1] = new(["USD"]);
        await lab.Client<Old>().CallAsync(till => till.Take(1));
        await lab.RestAsync();

        Assert.Contains(
            "on node 2 differs from node 1 in the field Tariffs", Assert.Single(lab.Faults), StringComparison.Ordinal);
    });

    /// <summary>That release compares one hash for each result, and the first ones of a survey.</summary>
    [Fact]
    public void The_log_has_the_hashes_of_bytes_that_release_0_13_0_expects() => ClassLab.Run<Old>(async lab =>
    {
        await lab.Client<Old>().CallAsync(till => till.Open());
        await RefuseAsync(lab);
        await lab.Client<Old>().CallAsync(till => till.Open());
        await lab.RestAsync();

        var raft = lab.Cluster.Leader.Replica.Raft;
        ClassStamp[] stamps = [.. Enumerable.Sequence(raft.Log.BaseIndex.Value + 1, raft.LastIndex.Value, 1)
            .Select(index => LoggedResults.StampOf(raft.Log[new LogIndex(index)])).OfType<ClassStamp>()];
        ulong[] results = [HashOf("""[{"Currencies":["EUR"]}]""", true), HashOf("insufficent funds", false)];
        Assert.Equal(results, stamps.SelectMany(stamp => stamp.Results).Distinct().Take(2));
        var tariffs = """{"Tariffs":[{"Currencies":["EUR"]},{"Currencies":{"$at":26}}]"""u8;
        Assert.Equal(XxHash3.HashToUInt64(tariffs), stamps.Last(stamp => stamp.SurveyIndex > 0).Fields[1]);

        static ulong HashOf(string text, bool succeeded) =>
            KvResultCodec.Digest(new KvResult(KvStatus.Ok, Encoding.UTF8.GetBytes(text)) { Succeeded = succeeded });
    });

    [ClassVersion(1)]
    public sealed class Old : Till;

    [ClassVersion(1)]
    public sealed class Planner
    {
        private static readonly List<string> _usual = ["EUR"];

        private List<string> _currencies = [];

        public void Open() => _currencies = _usual;

        public void Plan()
        {
            List<string>[] offers = [_currencies, _usual];
            Replicated.CallAt(Replicated.Time.GetUtcNow().AddDays(1), () => Offer(offers));
        }

        public void Offer(List<string>[] offers) => _currencies = offers[0];
    }

    [ClassVersion(1)]
    public sealed class Reworded : RewordedTill;

    [ClassVersion(1)]
    public sealed class Lenient : LenientTill;
}

public sealed record Tariff(IReadOnlyList<string> Currencies)
{
    public static Tariff Basic { get; } = new(["EUR"]);
}

public class Till
{
    private int _left = 100;

    internal List<Tariff> Tariffs { get; } = [];

    public int Take(int amount) => amount <= _left ? _left -= amount : Refuse();

    public void TakeSoon(int amount) => Replicated.CallAt(Replicated.Time.GetUtcNow(), () => Take(amount));

    public Tariff[] Open()
    {
        Tariffs.Add(Tariff.Basic);
        return [.. Tariffs];
    }

    protected virtual int Refuse() => throw new CommandRefusedException("insufficent funds");
}

public class RewordedTill : Till
{
    protected override int Refuse() => throw new CommandRefusedException("insufficient funds");
}

public class LenientTill : Till
{
    protected override int Refuse() => 0;
}
