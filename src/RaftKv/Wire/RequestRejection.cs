namespace RaftKv.Wire;

/// <summary>A server's answer to a request that it has not processed.</summary>
/// <param name="Reason">The reason, as text for the user.</param>
/// <param name="IsTemporary">Whether the same request may succeed on this connection later.</param>
internal sealed record RequestRejection(string Reason, bool IsTemporary = false)
{
    /// <summary>Whether a user's service has thrown. It may have done a part of its work.</summary>
    public bool HasRun { get; init; }
}
