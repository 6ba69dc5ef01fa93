using System.Text.Json.Serialization;
using RaftKv.Platform;

namespace Samples;

public sealed record Stamped(int Round, int Value)
{
    internal (int, int) Order => (Round, Value);

    public override string ToString() => $"value {Value} of round {Round}";
}

public sealed record Query;

public sealed record Store(Stamped Item);

public sealed record Stored;

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Query)), JsonSerializable(typeof(Stamped))]
[JsonSerializable(typeof(Store)), JsonSerializable(typeof(Stored))]
public sealed partial class Messages : JsonSerializerContext;

/// <summary>
/// The replicated register of Attiya, Bar-Noy and Dolev. The mistake: a read returns the newest value that a majority
/// shows, but does not store it on a majority first. So a later read can return an older value.
/// </summary>
public sealed class Register(INode client, IReadOnlyList<string> replicas, bool writesBack = true)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);

    public static async Task RunReplicaAsync(INode node, NodePlatform platform)
    {
        var journal = await Journal.OpenAsync<Stamped>(platform.Disk);
        var held = journal.Recovered.MaxBy(item => item.Order) ?? new Stamped(0, 0);
        node.Serve<Query>(_ => held);
        node.Serve<Store>(async store =>
        {
            await journal.AppendAsync(store.Item);
            if (store.Item.Order.CompareTo(held.Order) > 0)
                held = store.Item;
            return new Stored();
        });
    }

    public async Task<bool> WriteAsync(int value) =>
        await FindNewestAsync() is { } newest && await StoreAsync(new Stamped(newest.Round + 1, value));

    public async Task<int?> ReadAsync()
    {
        if (await FindNewestAsync() is not { } newest)
            return null;
        return !writesBack || await StoreAsync(newest) ? newest.Value : null;
    }

    public async Task<bool> StoreAsync(Stamped item) =>
        await client.AskMajorityAsync<Stored>(replicas, new Store(item), _timeout) is not null;

    private async Task<Stamped?> FindNewestAsync() =>
        (await client.AskMajorityAsync<Stamped>(replicas, new Query(), _timeout))?.MaxBy(item => item.Order);
}
