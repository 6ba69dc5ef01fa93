namespace RaftKv.Etcd.Exit;

/// <summary>
/// Finds the long values that several streams are sending. Their events point at the same bytes, which the
/// <see cref="EventRoom"/> then counts only once in each half. A copy that was read from the disk is another value.
/// </summary>
internal sealed class UnsentValues(EtcdLimits limits)
{
    // Memory is equal if it is the same part of the same array.
    private readonly Dictionary<(ReadOnlyMemory<byte> Value, bool IsInTurn), int> _events = [];

    /// <summary>
    /// The part of a value that each stream still pays, because the buffer of its socket holds a chunk of 64 KiB. It
    /// follows a limit that the simulator lowers.
    /// </summary>
    public int OwnBytes { get; } = 16 * limits.SmallAnswerBytes;

    /// <summary>Notes an event with a value of more than <see cref="OwnBytes"/>.</summary>
    /// <returns>The bytes that another event has paid already.</returns>
    public long Add(ReadOnlyMemory<byte> value, bool isInTurn)
    {
        var others = _events.GetValueOrDefault((value, isInTurn));
        _events[(value, isInTurn)] = others + 1;
        return others > 0 ? value.Length - OwnBytes : 0;
    }

    /// <summary>Notes that such an event has left.</summary>
    /// <returns>The bytes that stay for another event.</returns>
    public long Remove(ReadOnlyMemory<byte> value, bool isInTurn)
    {
        var others = --_events[(value, isInTurn)];
        if (others > 0)
            return value.Length - OwnBytes;
        _events.Remove((value, isInTurn));
        return 0;
    }
}
