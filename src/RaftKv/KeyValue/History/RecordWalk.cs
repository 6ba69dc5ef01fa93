namespace RaftKv.KeyValue;

/// <summary>Reads records in their order. Unlike <see cref="KvHistory.Read"/>, it brings no block back.</summary>
/// <param name="blocks">The blocks, each with the number of its records that belong to the walk.</param>
/// <param name="slot">The first record in the first block.</param>
internal sealed class RecordWalk((HistoryBlock Block, int Count)[] blocks, int slot)
{
    private int _block;
    private ArraySegment<byte>? _bytes;

    /// <summary>Reads the record on which the walk stands; <see langword="null"/> at the end.</summary>
    public StoredRecord? Read()
    {
        for (; _block < blocks.Length && slot >= blocks[_block].Count; _block++)
            (slot, _bytes) = (0, null);
        if (_block == blocks.Length)
            return null;
        var block = blocks[_block].Block;
        _bytes ??= block.Peek();
        return new(block.Record(slot, _bytes.Value), block.SeparateValue(slot), block.Links(slot).Previous);
    }

    /// <summary>Passes the record that was read.</summary>
    public void Advance() => slot++;
}
