using System.Diagnostics.CodeAnalysis;

namespace RaftKv.Server;

/// <summary>
/// The stream that a user's <see cref="IAsyncStateMachine{TResult}.CutAsync"/> has returned. Its bytes replace the
/// log, so this guards against the slips that a stream shows. Use it where the machine's calls run.
/// </summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The stream is the user's, and is read off the loop.")]
internal sealed class CutStream : IAsyncDisposable
{
    private readonly Stream _stream;
    private readonly long? _expectedBytes;
    private long _readBytes;

    /// <exception cref="InvalidOperationException">The stream cannot be read.</exception>
    public CutStream(Stream stream)
    {
        _stream = stream is { CanRead: true } ? stream : throw new InvalidOperationException(
            "CutAsync has returned no readable stream. A writer closes its stream when it is disposed, unless it has "
            + "leaveOpen.");
        if (!stream.CanSeek)
            return;
        // The machine has filled it, and has not rewound it.
        if (stream.Position >= stream.Length)
            stream.Position = 0;
        _expectedBytes = stream.Length - stream.Position;
    }

    /// <exception cref="InvalidOperationException">The stream has changed since the cut.</exception>
    public async Task<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var count = await _stream.ReadAsync(buffer, cancellationToken);
        _readBytes += count;
        if (_readBytes > _expectedBytes || (count == 0 && _readBytes < _expectedBytes))
        {
            throw new InvalidOperationException(
                $"The stream of CutAsync had {_expectedBytes} bytes, but has given {_readBytes}. The log stays, so "
                + "nothing is lost. Flush each writer before you return, and let no later command change the stream.");
        }

        return count;
    }

    public ValueTask DisposeAsync() => _stream.DisposeAsync();
}
