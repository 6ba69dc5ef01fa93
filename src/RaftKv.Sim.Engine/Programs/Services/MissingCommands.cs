namespace RaftKv.Sim.Programs;

/// <summary>
/// Watches one connection of <see cref="Garnet"/> for commands that only the real Redis has. Garnet's error does
/// not say that it is a stand-in.
/// </summary>
/// <param name="host">The name of the server.</param>
internal sealed class MissingCommands(string host)
{
    private const int MostBytes = 1024;

    /// <summary>The beginning of what the client has sent since the last answer.</summary>
    private readonly List<byte> _request = [];
    private bool _isAnswered;

    public void Asked(ReadOnlySpan<byte> bytes)
    {
        if (_isAnswered)
            _request.Clear();
        _isAnswered = false;
        _request.AddRange(bytes[..Math.Min(bytes.Length, MostBytes - _request.Count)]);
    }

    public void Answered(ReadOnlySpan<byte> bytes)
    {
        _isAnswered = true;
        // Clients try SENTINEL when they connect, and do without it.
        if (bytes.Count("-ERR unknown command"u8) == bytes.Count("-ERR unknown command 'SENTINEL'"u8))
            return;
        var request = OneLine.Of(RedisText.Of([.. _request]) ?? "a command");
        if (!request.Contains("SENTINEL", StringComparison.OrdinalIgnoreCase))
            Unsupported.Hint(
                $"{host} is Microsoft.Garnet, which lacks some commands of Redis, such as those of streams and "
                + "functions.", $" It did not know: {request}");
    }
}
