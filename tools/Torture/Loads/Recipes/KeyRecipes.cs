using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using static RaftKv.Torture.Loads.LoadStore;

namespace RaftKv.Torture.Loads;

/// <summary>The recipes of the services <c>KV</c> and <c>Watch</c>.</summary>
internal static class KeyRecipes
{
    /// <summary>The most operations of two transactions within each other, with the default limit of 128.</summary>
    private const int NestedOperations = 64;

    public static IEnumerable<Recipe> All =>
    [
        Recipe.Many("KV/Range", 1_000, new RangeRequest { Key = Bytes("absent") }),
        new("KV/Range", "value", 2_560, (store, size) => GetAsync(store, size.Of(MediumBytes))),
        new("KV/Range", "large-value", 200, (store, size) => GetAsync(store, size.Of(LargeBytes))),
        new("KV/Range", "large-values", 24, ListValuesAsync),
        new("KV/Range", "keys", 24, (store, size) => ListKeysAsync(store, size, isSorted: false)),
        new("KV/Range", "sorted", 12, (store, size) => ListKeysAsync(store, size, isSorted: true)),
        Recipe.Spread("KV/Range", 70, (store, _) => GetAsync(store, SmallBytes)),
        Recipe.Spread("KV/Range", 4, (store, _) => GetAsync(store, MediumBytes), name: "spread-value"),
        new("KV/RangeStream", "large-values", 24, ListValuesAsync),
        Recipe.Many("KV/Put", 500, new PutRequest { Key = Scratch("key") }),
        new("KV/Put", "previous", 100, PutAsync),
        Recipe.Spread("KV/Put", 1, (_, _) => Task.FromResult(Upload(MediumBytes))),
        new("KV/DeleteRange", "previous", 40, DeleteAsync),
        new("KV/Txn", "failed-compare", 176, FailCompareAsync),
        new("KV/Txn", "values", 24, GetInTransactionAsync),
        new("KV/Txn", "past", 12, (store, size) => ReadPastAsync(store, NestedOperations * size.Of(60))),
        Recipe.Many("KV/Txn", 20, (store, _) => ReadPastAsync(store, NestedOperations * 10), name: "many-long"),
        new("KV/Txn", "writes", 4, (_, size) => Task.FromResult(CheckWrites(size))),
        new("KV/Txn", "gzip", 100, (_, size) => Task.FromResult(CompareWithZeros(size))) { UsesGzip = true },
        Recipe.Many("KV/Compact", 200, new CompactionRequest { Revision = 1 }, error: "compacted"),
        Recipe.Many("Watch/Watch", 300, (_, _) => Task.FromResult(WatchIdly(watches: 1))),
        Recipe.Many("Watch/Watch", 2_500, (_, _) => Task.FromResult(WatchBeyondLimit()), name: "beyond-limit"),
        new("Watch/Watch", "watches", 1, (_, size) => Task.FromResult(WatchIdly(size.Of(2_500)))),
        new("Watch/Watch", "history", 8, WatchHistoryAsync),
        new("Watch/Watch", "events", 100, (store, size) => WatchEventsAsync(store, size.Of(10), MediumBytes)),
        new("Watch/Watch", "large-events", 20, (store, size) => WatchEventsAsync(store, 2, size.Of(LargeBytes))),
        Recipe.Spread("Watch/Watch", 1, (store, _) => WatchEventsAsync(store, 5, MediumBytes)),
    ];

    private static async Task<Workload> GetAsync(LoadStore store, int bytes) =>
        new(new RangeRequest { Key = await store.ValueAsync(bytes) }) { AnswerBytes = bytes };

    private static async Task<Workload> ListValuesAsync(LoadStore store, LoadSize size)
    {
        const int Values = 8;
        var bytes = size.Of(LargeBytes);
        return new(Below(await store.KeysAsync(Values, bytes))) { AnswerBytes = Values * bytes, IsLongList = true };
    }

    private static async Task<Workload> ListKeysAsync(LoadStore store, LoadSize size, bool isSorted)
    {
        var keys = size.Of(ManyKeys);
        var range = Below(await store.KeysAsync(keys, SmallBytes));
        if (isSorted)
        {
            range.SortTarget = RangeRequest.Types.SortTarget.Mod;
            range.SortOrder = RangeRequest.Types.SortOrder.Descend;
        }

        return new(range) { AnswerBytes = keys * SmallBytes };
    }

    private static async Task<Workload> PutAsync(LoadStore store, LoadSize size)
    {
        var bytes = size.Of(MediumBytes);
        await store.PutAsync(Scratch("key"), bytes);
        return new(new PutRequest { Key = Scratch("key"), IgnoreValue = true, PrevKv = true }) { AnswerBytes = bytes };
    }

    /// <summary>A request that gzip shortens a thousandfold. It writes nothing, so a full store takes it.</summary>
    private static Workload CompareWithZeros(LoadSize size)
    {
        var zeros = ByteString.CopyFrom(new byte[size.Of(LargeBytes)]);
        var compare = new Compare { Key = Scratch("key"), Target = Compare.Types.CompareTarget.Value, Value = zeros };
        return new(new TxnRequest { Compare = { compare } });
    }

    private static Workload Upload(int bytes) =>
        new(new PutRequest { Key = Scratch("key"), Value = ByteString.CopyFrom(new byte[bytes]) });

    private static async Task<Workload> DeleteAsync(LoadStore store, LoadSize size)
    {
        const int ValueBytes = 2_000;
        var keys = size.Of(20);
        var names = Enumerable.Range(0, size.AllCalls * keys).Select(key => Scratch($"{key / keys}/{key}"));
        await store.PutAllAsync(names, ValueBytes);
        return new(Delete) { AnswerBytes = keys * ValueBytes };

        static DeleteRangeRequest Delete(int call) =>
            new() { Key = Scratch($"{call}/"), RangeEnd = Scratch($"{call}0"), PrevKv = true };
    }

    /// <summary>The transaction may write, so it goes through the log.</summary>
    private static async Task<Workload> FailCompareAsync(LoadStore store, LoadSize size)
    {
        var bytes = size.Of(LargeBytes);
        var key = await store.ValueAsync(bytes);
        var swap = new TxnRequest
        {
            Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Version, Version = 0 } },
            Success = { new RequestOp { RequestPut = new PutRequest { Key = key } } },
            Failure = { new RequestOp { RequestRange = new RangeRequest { Key = key } } },
        };
        return new(swap) { AnswerBytes = bytes };
    }

    private static async Task<Workload> GetInTransactionAsync(LoadStore store, LoadSize size)
    {
        var gets = size.Of(120);
        var get = new RequestOp { RequestRange = new RangeRequest { Key = await store.ValueAsync(MediumBytes) } };
        var transaction = new TxnRequest { Success = { Enumerable.Repeat(get, gets) } };
        return new(transaction) { AnswerBytes = gets * MediumBytes, IsLongList = true };
    }

    private static async Task<Workload> ReadPastAsync(LoadStore store, int gets)
    {
        var revision = await store.PutAsync(Scratch("key"), bytes: 1);
        await store.PutAsync(Scratch("other"), bytes: 1);
        var get = new RequestOp { RequestRange = new RangeRequest { Key = Scratch("key"), Revision = revision } };
        return new(new TxnRequest { Success = { Nested(Enumerable.Repeat(get, gets)) } }) { AnswerBytes = gets };
    }

    /// <summary>The member checks that no put meets a deletion, also in the branch that does not run.</summary>
    private static Workload CheckWrites(LoadSize size)
    {
        var numbers = Enumerable.Range(0, NestedOperations * size.Of(30));
        var deletes = numbers.Select(key => new RequestOp { RequestDeleteRange = new() { Key = Scratch($"d{key}") } });
        var puts = numbers.Select(key => new RequestOp { RequestPut = new() { Key = Scratch($"p{key}") } });
        return new(new TxnRequest { Failure = { Nested(deletes.Concat(puts)) } });
    }

    private static IEnumerable<RequestOp> Nested(IEnumerable<RequestOp> operations) => operations
        .Chunk(NestedOperations).Select(chunk => new RequestOp { RequestTxn = new() { Success = { chunk } } });

    private static Workload WatchIdly(int watches) =>
        new(new WatchRequest { CreateRequest = new() { Key = Scratch("key") } })
        {
            RequestsPerCall = watches,
            AnswerBytes = 20 * watches,
            StaysOpen = true,
        };

    /// <summary>Idle streams keep their memory, so the client that comes last may find none.</summary>
    private static Workload WatchBeyondLimit() =>
        WatchIdly(watches: 1) with { AnswerBytes = 0, Error = "too many requests" };

    private static async Task<Workload> WatchHistoryAsync(LoadStore store, LoadSize size)
    {
        const int Changes = 5;
        var bytes = size.Of(LargeBytes);
        var first = await store.PutAsync(Scratch("key"), bytes) + 1;
        for (var change = 0; change < Changes; change++)
            await store.PutAsync(Scratch("key"), bytes);
        var create = new WatchCreateRequest { Key = Scratch("key"), StartRevision = first, PrevKv = true };
        return new(new WatchRequest { CreateRequest = create }) { AnswerBytes = 2 * Changes * bytes, StaysOpen = true };
    }

    private static Task<Workload> WatchEventsAsync(LoadStore store, int changes, int bytes) =>
        Task.FromResult(new Workload(new WatchRequest { CreateRequest = new() { Key = Scratch("key") } })
        {
            AnswerBytes = changes * bytes,
            StaysOpen = true,
            TriggerAsync = async () =>
            {
                for (var change = 0; change < changes; change++)
                    await store.PutAsync(Scratch("key"), bytes);
            },
        });
}
