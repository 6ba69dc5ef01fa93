namespace RaftKv.Torture.Loads;

/// <summary>A recipe, sent in one protocol to an empty or a nearly full store.</summary>
/// <param name="Recipe">The recipe.</param>
/// <param name="Transport">The protocol.</param>
/// <param name="Path">The path of the method in that protocol; empty for a Clerk.</param>
/// <param name="IsStoreFull">Whether the store is nearly full.</param>
internal sealed record Load(Recipe Recipe, Transport Transport, string Path, bool IsStoreFull = false)
{
    /// <summary>Each call by HTTP/1.1 is a connection, and a member of 300 MiB takes 1,024.</summary>
    private const int MostCallsInJson = 48;

    /// <summary>The name without the store, such as <c>grpc:KV/Range:value</c>.</summary>
    public string CallName => $"{Transport.ToString().ToLowerInvariant()}:{Recipe.Method}:{Recipe.Name}";

    public string Name => $"{CallName}:{(IsStoreFull ? "full" : "empty")}";

    /// <summary>The calls of each client.</summary>
    public int Calls => Transport == Transport.Json ? Math.Min(Recipe.Calls, MostCallsInJson) : Recipe.Calls;
}
