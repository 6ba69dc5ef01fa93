using System.Text.Json.Serialization;
using RaftKv.Consensus;

namespace RaftKv.Node.Commands;

/// <summary>The output of <c>client status --json</c>. Scripts rely on its names. Unknown values are null.</summary>
/// <param name="Problem">Why the command fails.</param>
/// <param name="Leader">The id of the leader of the newest term.</param>
/// <param name="Nodes">The rows of the table.</param>
/// <param name="Remarks">The lines below the table.</param>
internal sealed record StatusDocument(
    string? Problem, int? Leader, IReadOnlyList<StatusDocument.Node> Nodes, IReadOnlyList<string> Remarks)
{
    /// <summary>Whether the command exits with 0.</summary>
    [JsonPropertyOrder(-1)]
    public bool Healthy => Problem is null;

    /// <summary>The controller and the shards. A store without shards lacks this field.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<Group>? Groups { get; init; }

    /// <summary>A group of a store with shards.</summary>
    /// <param name="Shard">The shard; 0 for the controller.</param>
    /// <param name="Problem">Why the group does not work.</param>
    /// <param name="Leader">The node that leads.</param>
    /// <param name="Voters">The nodes with a vote; empty if no copy has answered.</param>
    /// <param name="Working">The voters that have answered, and have their data.</param>
    /// <param name="StoreBytes">The size on the leader.</param>
    internal sealed record Group(
        int Shard, string? Problem, int? Leader, IReadOnlyList<int> Voters, IReadOnlyList<int> Working,
        long? StoreBytes);

    /// <summary>A node, or an address that has given no answer.</summary>
    internal sealed record Node(int? Id, string Address)
    {
        /// <summary>Why the node has not answered.</summary>
        public string? Error { get; init; }

        public string? Role { get; init; }

        public long? Term { get; init; }

        public long? Commit { get; init; }

        public long? Applied { get; init; }

        public int? Leader { get; init; }

        public long? Lag { get; init; }

        public string? Release { get; init; }

        public int? ClassVersion { get; init; }

        public long? StoreBytes { get; init; }

        public long? MaxStoreBytes { get; init; }

        public DiskSpace? Disk { get; init; }

        /// <summary>The disk of the log. A node whose log is on the disk of its data lacks this field.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public DiskSpace? LogDisk { get; init; }

        public IReadOnlyList<string> Faults { get; init; } = [];

        public IReadOnlyList<string> Warnings { get; init; } = [];

        /// <summary>The shards that run on the node.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public IReadOnlyList<int>? Shards { get; init; }

        /// <summary>The shards that the node leads.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public IReadOnlyList<int>? Leads { get; init; }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(StatusDocument))]
internal sealed partial class StatusDocumentJson : JsonSerializerContext;
