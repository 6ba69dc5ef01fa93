using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>The hashes of the results that leaders have logged, for the commands that a replay will run.</summary>
internal sealed class LoggedResults
{
    private readonly Dictionary<long, ResultHash> _byCommand = [];

    /// <summary>The last command that a leader has applied according to its stamp. So it is committed.</summary>
    public long LastConfirmed { get; private set; }

    public void Add(in LogEntry entry)
    {
        if (StampOf(entry) is { } stamp)
            Add(stamp);
    }

    public void Add(ClassStamp stamp)
    {
        LastConfirmed = Math.Max(LastConfirmed, stamp.FirstCall + stamp.Results.Count - 1);
        for (var position = 0; position < stamp.Results.Count; position++)
            _byCommand.TryAdd(stamp.FirstCall + position, stamp.ResultAt(position));
    }

    public ulong? Find(long command) => _byCommand.TryGetValue(command, out var hash) ? hash.Bytes : null;

    public ResultHash? Take(long command) => _byCommand.Remove(command, out var hash) ? hash : null;

    public static ClassStamp? StampOf(in LogEntry entry)
    {
        try
        {
            return entry.Kind == EntryKind.Command ? KvCommandCodec.Check(entry.Data).Parts.Class : null;
        }
        catch (InvalidDataException)
        {
            // The replay reports the entry when it comes to it.
            return null;
        }
    }
}
