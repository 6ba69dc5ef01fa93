namespace RaftKv.Sim.Programs;

/// <summary>
/// The parts of one request that have not run yet. Other sessions run between them: between the statements of a batch,
/// and between the last statement and its implicit commit.
/// </summary>
internal sealed class RequestSteps
{
    private const byte Execute = (byte)'E';

    private readonly Queue<byte[]> _messages = [];
    private bool _isInTransaction;
    private bool _takesAll;

    public bool IsEmpty => _messages.Count == 0;

    /// <summary>Whether a further statement follows, and not only the commit.</summary>
    public bool HasStatement => _messages.Any(message => message[0] == Execute);

    /// <param name="messages">The messages of the request.</param>
    /// <param name="isInTransaction">Whether the client has begun a transaction, so that it commits itself.</param>
    public void Begin(IEnumerable<byte[]> messages, bool isInTransaction)
    {
        _isInTransaction = isInTransaction;
        _takesAll = false;
        foreach (var message in messages)
            _messages.Enqueue(message);
    }

    /// <summary>Makes the rest one step. After an error, the server skips all messages before the Sync.</summary>
    public void SkipStatements() => _takesAll = true;

    public void Clear() => _messages.Clear();

    /// <summary>Returns the bytes of the next step. All but the last end with a Flush.</summary>
    public byte[] Take()
    {
        var step = new List<byte>();
        while (_messages.TryDequeue(out var message))
        {
            step.AddRange(message);
            if (message[0] == Execute && !_takesAll && (HasStatement || !_isInTransaction))
                return [.. step, .. Wire.Message('H', [])];
        }

        return [.. step];
    }
}
