using Google.Protobuf;
using RaftKv.Fixtures.Processes;
using RaftKv.KeyValue;
using RaftKv.Wire;
using RaftKv.Wire.Protocol;
using static RaftKv.Torture.Loads.LoadStore;

namespace RaftKv.Torture.Loads;

/// <summary>The recipes of a node's own port: a Clerk's operations, and an administrator's requests.</summary>
internal static class ClerkRecipes
{
    /// <summary>Each client has a session, which may have 1,024 writes in progress.</summary>
    private const int Calls = 250;

    private const int NoMember = 99;
    private const string Rejected = nameof(KvStatus.Rejected);

    private static readonly KvKey _key = KeyOf(Scratch("key"));

    public static IEnumerable<Recipe> All =>
    [
        new("Clerk/Get", "value", 1_000, (store, size) => GetAsync(store, size, size.Of(MediumBytes))),
        new("Clerk/Get", "large-value", 200, (store, size) => GetAsync(store, size, size.Of(LargeBytes))),
        Recipe.Spread("Clerk/Get", 4, (store, size) => GetAsync(store, size, MediumBytes)),
        new("Clerk/Scan", "keys", 100, ScanAsync),
        new("Clerk/CompareAndSwap", "large-value", 100, FailSwapAsync),
        new("Clerk/Transaction", "values", 100, GetInTransactionAsync),
        new("Clerk/ReadLeases", "leases", 40, ListLeasesAsync),
        new("Clerk/Watch", "history", 100, WatchAsync),
        Many("Put", KvRequest.Put(_key, "value")),
        Many("Append", KvRequest.Append(_key, "v")),
        Many("Delete", KvRequest.Delete(_key)),
        Many("DeleteRange", KvRequest.DeleteRange(KvScan.Of(_key))),
        Many("Compact", KvRequest.Compact(1), error: "compacted"),
        Many("GrantLease", KvRequest.GrantLease(TimeSpan.FromSeconds(2))),
        Many("KeepLease", KvRequest.RenewLease(long.MaxValue)),
        Many("RevokeLease", KvRequest.RevokeLease(long.MaxValue)),
        Many("KeepAlive", KvRequest.KeepAlive),
        Many("CloseSession", KvRequest.CloseSession, error: nameof(KvStatus.Expired)),
        Recipe.Many("Clerk/OpenSession", 100, (_, _) => Task.FromResult(new Workload(_ => OpenSession()))),
        Many("Alarm", new KvAlarm(KvAlarmKind.NoSpace, 0).ToRequest(false)),

        // These members have no class.
        Many("Call", new KvRequest(KvOperation.Call, "Method"), Rejected),
        Many("Query", new KvRequest(KvOperation.Query, "Method"), Rejected),

        Recipe.Many("Administration/Status", Calls, new Administration { Status = new() }),
        Recipe.Many("Administration/Transfer", Calls, new Administration { Transfer = new() { Successor = NoMember } },
            Rejected),
        Recipe.Many("Administration/Membership", Calls, RemoveNobody(), Rejected),
        new("Administration/ReadSnapshot", "store", 100, ReadSnapshotAsync),
    ];

    /// <summary>Creates the command that opens a session.</summary>
    public static Command OpenSession() =>
        CommandOf(KvRequest.OpenSession, new ClientId((ulong)Random.Shared.NextInt64(1, long.MaxValue)), call: 0);

    /// <summary>Creates a command that acknowledges no earlier one.</summary>
    public static Command CommandOf(KvRequest request, ClientId session, int call) => new()
    {
        Request = RequestCodec.ToProtocol(request),
        ClientId = session.Value,
        RequestId = (ulong)call + 1,
        FirstUnacknowledged = 1,
        Consistency = request.IsReadOnly ? Command.Types.Consistency.ReadIndex : Command.Types.Consistency.Log,
    };

    private static KvKey KeyOf(ByteString key) => new(key.Span);

    private static Recipe Many(string operation, KvRequest request, string? error = null) =>
        Recipe.Many($"Clerk/{operation}", Calls, async (store, size) =>
            await RepeatAsync(store, size, request, bytes: 0) with { Error = error });

    private static async Task<Workload> RepeatAsync(LoadStore store, LoadSize size, KvRequest request, long bytes)
    {
        var sessions = new ClientId[size.Clients];
        for (var client = 0; client < sessions.Length && !request.IsReadOnly; client++)
            sessions[client] = await store.OpenSessionAsync();
        return new(call => CommandOf(request, sessions[call / size.Calls], call % size.Calls)) { AnswerBytes = bytes };
    }

    private static async Task<Workload> GetAsync(LoadStore store, LoadSize size, int bytes) =>
        await RepeatAsync(store, size, KvRequest.Get(KeyOf(await store.ValueAsync(bytes))), bytes);

    private static async Task<Workload> ScanAsync(LoadStore store, LoadSize size)
    {
        var keys = size.Of(1_000);
        var name = await store.KeysAsync(size.Of(ManyKeys), SmallBytes);
        var scan = KvRequest.Scan(new KvScan { Prefix = $"{name}/", Limit = keys });
        return await RepeatAsync(store, size, scan, keys * SmallBytes);
    }

    private static async Task<Workload> FailSwapAsync(LoadStore store, LoadSize size)
    {
        var bytes = size.Of(LargeBytes);
        var key = KeyOf(await store.ValueAsync(bytes));
        return await RepeatAsync(store, size, KvRequest.CompareAndSwap(key, "other", "new"), bytes);
    }

    private static async Task<Workload> GetInTransactionAsync(LoadStore store, LoadSize size)
    {
        var gets = size.Of(10);
        var get = KvRequest.Get(KeyOf(await store.ValueAsync(MediumBytes)));
        var transaction = new KvTransaction([], [.. Enumerable.Repeat(get, gets)], []);
        return await RepeatAsync(store, size, KvRequest.Transact(transaction), gets * MediumBytes);
    }

    private static async Task<Workload> ListLeasesAsync(LoadStore store, LoadSize size)
    {
        var leases = size.Of(ManyLeases);
        await store.LeasesAsync(leases);
        return await RepeatAsync(store, size, KvRequest.ReadLeases(), 4 * leases);
    }

    private static async Task<Workload> WatchAsync(LoadStore store, LoadSize size)
    {
        var bytes = size.Of(LargeBytes);
        var revision = await store.PutAsync(Scratch("key"), bytes);
        var watch = KvRequest.Watch(KvScan.Of(_key), revision, TimeSpan.FromSeconds(1));
        return await RepeatAsync(store, size, watch, bytes);
    }

    private static Administration RemoveNobody() => new()
    {
        Membership = new() { Changes = { new MemberChange { Kind = MemberChange.Types.Kind.Remove, Id = NoMember } } },
    };

    private static async Task<Workload> ReadSnapshotAsync(LoadStore store, LoadSize size)
    {
        await store.ValueAsync(size.Of(LargeBytes));
        var status = await store.CallAsync(
            "Maintenance/Status", new Etcd.Protocol.StatusRequest(), Etcd.Protocol.StatusResponse.Parser);
        var read = new Administration { ReadSnapshot = new() { SnapshotIndex = (long)status.RaftAppliedIndex } };
        var bytes = size.Of(MediumBytes);
        await Eventually.HoldsAsync("the snapshot is ready", async () => (await store.AskAsync(read)).Bytes > bytes);
        return new(read) { AnswerBytes = bytes };
    }
}
