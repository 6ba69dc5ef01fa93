namespace RaftKv.KeyValue;

/// <summary>Keeps the records of the history from a position on, even after a compaction.</summary>
/// <param name="Owner">The view or the reader that needs the records.</param>
/// <param name="Position">The first record that it needs.</param>
/// <param name="Number">Tells the pins of one state apart.</param>
internal sealed record HistoryPin(object Owner, long Position, long Number);
