using System.ComponentModel;
using System.IO.Hashing;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>A node of a sharded store.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Address">The host and port at which it listens.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardNode(int Id, string Address)
{
    /// <summary>Whether the node is leaving. It gets no shards, but may still have some.</summary>
    public bool IsLeaving { get; init; }
}

/// <summary>
/// Which nodes should have which shards. The number of shards never changes, so a key stays in its shard. Each shard is
/// a group of its own, and moves when the members of this group change.
/// </summary>
/// <param name="Version">Grows by one with each change.</param>
/// <param name="Nodes">The nodes, in order of their ids.</param>
/// <param name="Shards">The ids of the nodes of each shard. The first one is shard 1.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardMap(
    long Version, IReadOnlyList<ShardNode> Nodes, IReadOnlyList<IReadOnlyList<int>> Shards)
{
    /// <summary>The most shards of a store.</summary>
    public const int MaxShards = ReplicaId.Limit - 1;

    /// <summary>
    /// Why the leaders of shards have taken back parts of the last change; <see langword="null"/>: none has.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<string>? Refusals { get; set; }

    /// <summary>The key of the map in the store of the controller.</summary>
    internal static KvKey Key => KvKey.OfShardMap;

    /// <summary>The addresses of the nodes, each once. In a stored map, two nodes may have the same.</summary>
    internal IEnumerable<string> Addresses => Nodes.Select(node => node.Address).Distinct();

    /// <summary>
    /// The group of the controller, for clients that change the map. In the group of the store, every node answers all
    /// requests with the map.
    /// </summary>
    internal static GroupId ControllerOf(GroupId store) => new(store.Value + ReplicaId.Limit);

    /// <summary>The group of a shard.</summary>
    public static GroupId GroupOf(GroupId store, int shard) => new(store.Value + shard);

    /// <summary>Finds the shard of a key, from 1 to the number of shards.</summary>
    /// <param name="key">
    /// The key. If it has text in braces, only this text counts: <c>{anna}mail</c> and <c>{anna}name</c> are in one
    /// shard.
    /// </param>
    /// <param name="shards">The number of shards.</param>
    public static int ShardOf(KvKey key, int shards)
    {
        var bytes = TagOf(key) is { IsEmpty: false } tag ? tag : key.Span;
        return 1 + (int)(XxHash3.HashToUInt64(bytes) % (ulong)shards);
    }

    /// <summary>The text between the first opening brace and the next closing one. It may be empty.</summary>
    internal static ReadOnlySpan<byte> TagOf(KvKey key)
    {
        var start = key.Span.IndexOf((byte)'{') + 1;
        return start > 0 && key.Span[start..].IndexOf((byte)'}') is > 0 and var length
            ? key.Span.Slice(start, length)
            : [];
    }

    /// <summary>The map with which a node has refused a request; <see langword="null"/> for other answers.</summary>
    internal static ShardMap? InRefusal(KvRefusal? refusal, ReadOnlyMemory<byte>? value) =>
        refusal?.Reason == KvReason.Sharded && value is { } json ? Decode(json) : null;

    /// <summary>Reads a map; <see langword="null"/> if the bytes are none.</summary>
    internal static ShardMap? Decode(ReadOnlyMemory<byte> json)
    {
        try
        {
            var map = JsonSerializer.Deserialize(json.Span, ShardMapJson.Default.ShardMap);
            return map is { Nodes.Count: > 0, Shards.Count: > 0 and <= MaxShards } && map.IsConsistent() ? map : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    internal byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, ShardMapJson.Default.ShardMap);

    // JSON can have a null at any place.
    private bool IsConsistent() =>
        Nodes.All(node => node is { Id: > 0 and < ReplicaId.Limit } && !string.IsNullOrWhiteSpace(node.Address))
        && Nodes.DistinctBy(node => node.Id).Count() == Nodes.Count
        && Shards.All(nodes => nodes is { Count: > 0 });
}

/// <summary>Reads and writes a map as JSON.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ShardMap))]
internal sealed partial class ShardMapJson : JsonSerializerContext;
