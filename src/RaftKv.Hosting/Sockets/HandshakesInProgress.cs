namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The accepted connections whose peers have not proved yet who they are. Their number and their time are limited, so
/// strangers cannot use up the memory. A new one takes the place of the oldest.
/// </summary>
/// <param name="time">The clock of the loop.</param>
internal sealed class HandshakesInProgress(TimeProvider time)
{
    /// <summary>The most handshakes at a time. Each takes up to 100 KB.</summary>
    internal const int Most = 256;

    private readonly LinkedList<SocketConnection> _byAge = [];

    /// <summary>Runs the server's side of a handshake.</summary>
    /// <returns>Why the connection cannot be used; <see langword="null"/> if it can.</returns>
    public async ValueTask<string?> RunAsync(SocketConnection connection, TimeSpan timeout)
    {
        if (_byAge.Count >= Most)
        {
            var oldest = _byAge.First!.Value;
            _byAge.RemoveFirst();
            oldest.Dispose();
        }

        _byAge.AddLast(connection);
        await using var timer = time.CreateTimer(_ => connection.Dispose(), null, timeout, Timeout.InfiniteTimeSpan);
        var problem = await connection.SecureAsync(host: null);
        _byAge.Remove(connection);
        return problem;
    }
}
