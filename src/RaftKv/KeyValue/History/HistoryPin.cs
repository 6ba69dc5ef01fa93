namespace RaftKv.KeyValue;

/// <summary>Keeps the records of the history from a position on, even after a compaction.</summary>
/// <param name="Position">The first record that its reader needs.</param>
/// <param name="Number">Tells the pins of one state apart.</param>
internal sealed record HistoryPin(long Position, long Number);
