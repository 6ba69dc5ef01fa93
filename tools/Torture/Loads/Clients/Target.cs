namespace RaftKv.Torture.Loads;

/// <summary>Where a client sends its calls.</summary>
/// <param name="Transport">The protocol.</param>
/// <param name="Port">The member's port for that protocol.</param>
/// <param name="Path">The path of the method or the page.</param>
/// <param name="Token">The token of a login; <see langword="null"/> while authentication is off.</param>
internal sealed record Target(Transport Transport, int Port, string Path = "", string? Token = null)
{
    /// <summary>Whether the client compresses its gRPC requests with gzip.</summary>
    public bool UsesGzip { get; init; }
}
