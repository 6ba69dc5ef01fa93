using System.Text.Json.Serialization;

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

        public IReadOnlyList<string> Faults { get; init; } = [];

        public IReadOnlyList<string> Warnings { get; init; } = [];
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(StatusDocument))]
internal sealed partial class StatusDocumentJson : JsonSerializerContext;
