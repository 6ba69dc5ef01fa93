using System.Diagnostics.CodeAnalysis;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Upgrades a replicated class on one member after the other. Old calls and states must keep working, a new method must
/// wait for all members, and a call or a class that cannot work must be refused with its cause.
/// </summary>
[SuppressMessage("Performance", "CA1812", Justification = "Servers create the classes by reflection.")]
internal sealed class ClassDrill(Rig rig)
{
    private readonly ReplicatedClass _old = new(typeof(Counter));
    private readonly ReplicatedClass _new = new(typeof(NewCounter));

    private readonly LabCluster _cluster = new(rig, 2);

    private interface IWaits
    {
        Task RunAsync();
    }

    private interface IGeneric
    {
        void Run<T>();
    }

    private interface IByReference
    {
        void Run(ref int count);
    }

    private interface IOverloaded
    {
        void Run();

        void Run(int count);
    }

    private interface IStores<in TArgument, out TResult>
    {
        TResult Run(TArgument value);
    }

    public async Task RunAsync()
    {
        RefuseClasses();
        Host(_old);
        await _cluster.StartAsync();
        await using var clerk = _cluster.NewClerk();
        var client = new ReplicatedClient<NewCounter>(clerk);
        await new ReplicatedClient<Counter>(clerk).CallAsync(counter => counter.Add("a"));
        await rig.RefusesAsync<KvRejectedException>(
            "too many", () => client.CallAsync(counter => counter.Add("a", "")));

        Host(_new);
        await UpgradeLeaderAsync();
        // The former leader would reject the call by itself.
        await clerk.GetMembersAsync();
        await rig.RefusesAsync<KvRejectedException>("upgrade all", () => client.CallAsync(counter => counter.Reset()));
        await UpgradeLeaderAsync();
        await rig.RefusesAsync<KvRejectedException>(
            "is null", () => client.CallAsync(counter => counter.Add(null!, "")));
        rig.Equal("the count", await client.CallAsync(counter => counter.Add("b", null)), 2);
        await client.CallAsync(counter => counter.Reset());
        await rig.RefusesAsync<CommandRefusedException>("is empty", () => client.CallAsync(counter => counter.Reset()));
        await rig.RefusesAsync<KvRejectedException>("DivideByZero", () => client.CallAsync(counter => counter.Share()));
        await rig.RefusesAsync<ArgumentException>("one call", () => client.CallAsync(_ => new NewCounter().Reset()));
        rig.Says(
            "a query that has become a command",
            _new.WhyUnknown(new KvRequest(KvOperation.Query, "Reset")),
            "a command");
    }

    private void RefuseClasses()
    {
        (Type Class, string Cause)[] wrong =
        [
            (typeof(IWaits), "asynchronous"), (typeof(IGeneric), "generic"), (typeof(IByReference), "with ref"),
            (typeof(IOverloaded), "overloads"), (typeof(IStores<List<object>, int>), "argument value:"),
            (typeof(IStores<int, (int, Exception)>), "result.Item2:"), (typeof(object), "cannot store"),
        ];
        foreach (var (type, cause) in wrong)
            rig.Says("the refusal of a class", Rig.FailureOf(() => ReplicatedClass.ForServer(type))?.Message, cause);
        rig.Same(
            "the methods",
            _new.Methods.Select(method => method.Info.Name).Order(StringComparer.Ordinal),
            ["Add", "Reset", "Share"]);
        rig.Says(
            "the refusal of a newer state", Rig.FailureOf(() => _old.Load(_new.Create().Save()))?.Message, "no field");
    }

    private void Host(ReplicatedClass hosted) =>
        _cluster.Configure = options => options with { KeyValue = new KvOptions { Class = hosted } };

    /// <summary>Restarts the follower, from a snapshot or from its log, and lets it lead.</summary>
    private async Task UpgradeLeaderAsync()
    {
        await _cluster.SettleAsync();
        var replica = _cluster.Follower.Replica;
        if (rig.OneIn(2))
            replica.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);
        await _cluster.StopAsync(replica.Raft.Id.Value);
        await _cluster.StartAsync(replica.Raft.Id.Value);
        await _cluster.SettleAsync();
        await _cluster.Leader.Replica.TransferAsync();
        await _cluster.SettleAsync();
    }

    private sealed class Counter
    {
        private int _count;

        public int Add(string text) => _count += text.Length;
    }

    private sealed class NewCounter
    {
        private int _count;

        public int Step { get; set; } = 1;

        public int Add(string text, string? more = null) => _count += Step * (text + more).Length;

        public void Reset() => _count = _count > 0 ? 0 : throw new CommandRefusedException("the counter is empty");

        [Query]
        public int Share() => 100 / _count;
    }
}
