using RaftKv.Server;

namespace RaftKv.Etcd.Users;

/// <summary>
/// Keeps tokens alive while they are used. As in etcd, each member knows only the uses that it has seen since its
/// start. Any member accepts a token until the expiry that the token names.
/// </summary>
/// <param name="ttl">How long a token outlives its last use.</param>
internal sealed class TokenUses(TimeSpan ttl)
{
    /// <summary>Beyond this number, the token that was idle for longest ends at its own expiry.</summary>
    private const int MostTokens = 50_000;

    // The token that was idle for longest comes first.
    private readonly LinkedList<(string Token, DateTimeOffset Until)> _byUse = [];
    private readonly Dictionary<string, LinkedListNode<(string Token, DateTimeOffset Until)>> _byToken = [];

    /// <summary>The memory of the tokens.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether a use has kept a token alive until now.</summary>
    public bool IsAlive(string token, DateTimeOffset now) =>
        _byToken.TryGetValue(token, out var use) && use.Value.Until > now;

    /// <summary>Records the use of a token whose signature is valid.</summary>
    public void Add(string token, DateTimeOffset now)
    {
        if (_byToken.Remove(token, out var use))
            _byUse.Remove(use);
        else
            Bytes += UserMemory.OfToken(token);
        _byToken[token] = _byUse.AddLast((token, now + ttl));
        while (_byUse.Count > MostTokens || _byUse.First!.Value.Until <= now)
        {
            var oldest = _byUse.First!.Value.Token;
            Bytes -= UserMemory.OfToken(oldest);
            _byToken.Remove(oldest);
            _byUse.RemoveFirst();
        }
    }
}
