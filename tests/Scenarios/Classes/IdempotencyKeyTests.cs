using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A call with a key runs once, whoever repeats it.</summary>
public sealed class IdempotencyKeyTests
{
    private const int Lifetime = 3600;

    [Fact]
    public void Another_client_gets_the_first_result_after_a_snapshot_an_election_and_a_version() =>
        ClassLab.Run<First>(async lab =>
        {
            Assert.Equal(5, await lab.Client<First>().CallOnceAsync("a", wallet => wallet.Add(5)));
            Assert.Equal(6, await lab.Client<First>().CallAsync(wallet => wallet.Add(1)));
            await lab.RestAsync();
            lab.Cluster.Servers.ForEach(server => server.Replica.Snapshots.TakeNow());
            await lab.RestAsync();
            await lab.DeployAsync<Second>(1, 2, 3);
            Assert.All(lab.Versions, version => Assert.Equal(2, version));

            // This client sends an argument more.
            await using var clerk = lab.Cluster.NewClerk();
            var other = new ReplicatedClient<Second>(clerk);
            Assert.Equal(5, await other.CallOnceAsync("a", wallet => wallet.Add(5, null)));
            await Assert.ThrowsAsync<CommandRefusedException>(() => other.CallOnceAsync("a", w => w.Add(5, "note")));
            Assert.Equal(6, await other.CallAsync(wallet => wallet.Add(0, null)));
            Assert.Empty(lab.Faults);
        });

    [Fact]
    public void A_key_belongs_to_its_method_and_its_arguments_and_keeps_a_refusal() => ClassLab.Run<First>(async lab =>
    {
        var client = lab.Client<First>();
        await Assert.ThrowsAsync<CommandRefusedException>(() => client.CallOnceAsync("a", wallet => wallet.Take(3)));
        Assert.Equal(5, await client.CallOnceAsync("a", wallet => wallet.Add(5)));

        var again = await Assert.ThrowsAsync<CommandRefusedException>(() => client.CallOnceAsync("a", w => w.Take(3)));
        var other = await Assert.ThrowsAsync<CommandRefusedException>(() => client.CallOnceAsync("a", w => w.Add(6)));

        Assert.Equal("only 0 are left", again.Message);
        Assert.Contains("other arguments", other.Message, StringComparison.Ordinal);
        Assert.Equal(5, await client.CallOnceAsync("a", wallet => wallet.Add(5)));
        await Assert.ThrowsAsync<ArgumentException>(() => client.CallOnceAsync(" ", wallet => wallet.Add(5)));
        await Assert.ThrowsAsync<ArgumentException>(() => client.CallOnceAsync("b", wallet => wallet.Sum()));
    });

    [Fact]
    public void A_state_that_begins_like_the_keys_is_not_taken_for_them()
    {
        var state = "$idempotency keys\nof the user's own serializer"u8.ToArray();
        ReadOnlyMemory<byte> snapshot = new IdempotencyKeys().PutBefore(state);

        Assert.Equal(0, IdempotencyKeys.Take(ref snapshot, () => { }).Count);
        Assert.Equal(state, snapshot.ToArray());
    }

    [Fact]
    public void An_idle_class_drops_its_keys_at_their_end_and_not_before() => ClassLab.Run<First>(async lab =>
    {
        var client = lab.Client<First>();
        var began = lab.Rig.Now;
        await client.CallOnceAsync("a", wallet => wallet.Add(5));
        await lab.RestAsync();
        var withKey = lab.Server(1).StateMachine.State.Class.MemoryBytes;
        await lab.Rig.SleepAsync(began + TimeSpan.FromSeconds(Lifetime - 1) - lab.Rig.Now);
        Assert.Equal(5, await client.CallOnceAsync("a", wallet => wallet.Add(5)));

        await lab.RestAsync();

        Assert.All(lab.Cluster.Servers, server => Assert.Null(server.StateMachine.State.Class.Object.NextKeyExpiryMs));
        Assert.InRange(withKey - lab.Server(1).StateMachine.State.Class.MemoryBytes, 300, 500);
        Assert.Equal(10, await client.CallOnceAsync("a", wallet => wallet.Add(5)));
    });

    [Fact]
    public void A_call_that_the_version_rejects_stores_nothing() => ClassLab.Run<WithoutKeys>(async lab =>
    {
        var rejection = await Assert.ThrowsAsync<KvRejectedException>(
            () => lab.Client<Second>().CallOnceAsync("a", wallet => wallet.Add(5, null)));
        Assert.Contains("[IdempotencyKeys]", rejection.Message, StringComparison.Ordinal);

        await lab.DeployAsync<Second>(1, 2, 3);
        Assert.Equal(7, await lab.Client<Second>().CallOnceAsync("a", wallet => wallet.Add(7, null)));
    });

    [Fact]
    public void Each_named_client_has_its_own_keys_and_a_full_class_still_repeats_a_result()
    {
        var code = ReplicatedClass.ForServer(typeof(First));
        var instance = code.Create();
        var call = KeyedCalls.Of(code.Find(nameof(First.Add))!.Encode([5], code.Rules), "a");

        Assert.Equal("5", Run(new CallInput(0) { Client = 7 }).GetString());
        Assert.Equal("5", Run(new CallInput(1) { Client = 7, HasNoSpace = true }).GetString());
        Assert.Equal(KvRefusal.OutOfSpace, Run(new CallInput(2) { Client = 8, HasNoSpace = true }).Refusal);
        Assert.Equal("10", Run(new CallInput(3) { Client = 8 }).GetString());
        Assert.Equal("5", Run(new CallInput(4, TimeMs: (1000L * Lifetime) - 1) { Client = 7 }).GetString());
        Assert.Equal("15", Run(new CallInput(5, TimeMs: 1000L * Lifetime) { Client = 7 }).GetString());

        KvResult Run(CallInput input) => (instance = code.Load(instance.Save())).Run(call, input).Result;
    }

    [Fact]
    public void The_size_of_a_class_has_the_memory_that_its_keys_take()
    {
        var code = ReplicatedClass.ForServer(typeof(First));
        var instance = code.Create();
        var call = code.Find(nameof(First.Add))!.Encode([5], code.Rules);
        for (var key = 0; key < 1000; key++)
            instance.Run(KeyedCalls.Of(call, $"{key}"), new CallInput(key, TimeMs: key));
        var snapshot = instance.Save();
        var survey = instance.Survey();

        Assert.InRange(snapshot.Length - survey.Bytes, 0, 30);
        var before = GC.GetAllocatedBytesForCurrentThread();
        code.Load(snapshot);
        // A load also allocates the smaller tables on the way.
        Assert.InRange((double)survey.HeapBytes / (GC.GetAllocatedBytesForCurrentThread() - before), 0.6, 1.1);
    }

    [Fact]
    public void A_new_time_for_keys_needs_a_version() => Assert.Contains(
        "raise the version",
        Assert.Throws<IOException>(
            () => new ReplicatedClass(typeof(First)).Create(new ReplicatedClass(typeof(WithoutKeys)).Newest)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void ClassTest_repeats_the_calls_of_a_class_with_keys() => new ClassTest<First>()
        .Call((wallet, draw) => wallet.Add(draw.Choose("amount", 3)))
        .Call((wallet, draw) => wallet.Take(draw.Choose("amount", 5)))
        .Call((wallet, _) => wallet.Sum())
        .Run(lastSeed: 4);

    private abstract class Wallet
    {
        protected long Left { get; set; }

        public long Take(int amount) =>
            amount <= Left ? Left -= amount : throw new CommandRefusedException($"only {Left} are left");

        [Query]
        public long Sum() => Left;
    }

    [ClassVersion(1)]
    private sealed class WithoutKeys : Wallet
    {
        public long Add(int amount) => Left += amount;
    }

    [ClassVersion(1)]
    [IdempotencyKeys(Lifetime)]
    private sealed class First : Wallet
    {
        public long Add(int amount) => Left += amount;
    }

    [ClassVersion(2)]
    [IdempotencyKeys(seconds: 60)]
    private sealed class Second : Wallet
    {
        private string? _note;

        public long Add(int amount, string? note = null)
        {
            _note = note ?? _note;
            return Left += amount;
        }
    }
}
