namespace RaftKv.Consensus;

/// <summary>
/// Finds out when a reused buffer is larger than its work needs. No account counts such buffers, and together they
/// would keep a twentieth of a small heap for ever after a few long values.
/// </summary>
internal struct BufferUse
{
    /// <summary>A buffer up to this size is always worth keeping.</summary>
    private const int SmallBytes = 256 * 1024;

    /// <summary>So many short uses in a row show that the long ones are over.</summary>
    private const int ShortUses = 16;

    private int _shortUses;

    /// <summary>Notes one use of the buffer.</summary>
    /// <returns>Whether the owner should release the buffer.</returns>
    public bool IsOversized(int capacity, int usedBytes)
    {
        var isShort = capacity > SmallBytes && usedBytes <= SmallBytes / 4;
        _shortUses = isShort ? _shortUses + 1 : 0;
        return _shortUses >= ShortUses;
    }
}
