using System.Text;
using RaftKv.Platform;

namespace Samples;

/// <summary>Reads the first line of a connection. It may arrive in several parts.</summary>
internal sealed class LineReader : IConnectionHandler
{
    private readonly TaskCompletionSource<string?> _line = new();
    private string _received = "";

    /// <summary>The line; null if the connection has closed before its end.</summary>
    public Task<string?> Line => _line.Task;

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _received += Encoding.ASCII.GetString(bytes);
        if (_received.Split('\n') is [var line, _, ..])
            _line.TrySetResult(line);
    }

    public void Closed(string reason) => _line.TrySetResult(null);
}
