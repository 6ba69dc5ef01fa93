using System.Text.Json.Nodes;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary>Describes a backup for <c>snapshot --json</c>.</summary>
internal static class BackupJson
{
    public static JsonObject OfSaved(string path, IReadOnlyList<SavedPart> parts) => new()
    {
        ["file"] = path,
        ["bytes"] = parts.Sum(part => part.Bytes),
        ["parts"] = JsonLine.ArrayOf(parts, part => new JsonObject
        {
            ["shard"] = part.Shard,
            ["index"] = part.Snapshot.Index.Value,
            ["server"] = part.Server,
        }),
    };

    public static JsonObject OfVerified(string path, IReadOnlyList<VerifiedPart> parts) => new()
    {
        ["file"] = path,
        ["format"] = "raftkv",
        ["keys"] = parts.Sum(part => part.Keys),
        ["parts"] = JsonLine.ArrayOf(parts, part => new JsonObject
        {
            ["shard"] = part.Shard,
            ["index"] = part.Snapshot.Index.Value,
            ["term"] = part.Snapshot.Term.Value,
            ["keys"] = part.Keys,
            ["revision"] = part.Revision,
            ["bytes"] = part.Bytes,
            ["hash"] = $"{part.Hash:x16}",
            ["members"] = Members(part.Members),
        }),
    };

    public static JsonArray Members(Configuration members) => JsonLine.ArrayOf(
        members.Members, member => new JsonObject { ["id"] = member.Id.Value, ["address"] = member.Address });
}
