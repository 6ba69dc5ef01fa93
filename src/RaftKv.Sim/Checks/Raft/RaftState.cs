using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>Describes a server for the picture of a run.</summary>
internal static class RaftState
{
    private const int ShownEntries = 32;
    private const int LongestValue = 24;

    /// <param name="raft">The server.</param>
    /// <param name="earlier">An earlier description of it. Entries that it has are not decoded again.</param>
    public static NodeState Of(Raft raft, NodeState? earlier)
    {
        var first = Math.Max(raft.FirstIndex.Value, raft.LastIndex.Value - ShownEntries + 1);
        var log = new NodeLogEntry[raft.LastIndex.Value - first + 1];
        var known = earlier?.Log ?? [];
        for (var position = 0; position < log.Length; position++)
        {
            var entry = raft.Log[new LogIndex(first + position)];
            var place = known is [var oldest, ..] ? entry.Index.Value - oldest.Index : -1;
            log[position] = place >= 0 && place < known.Count && known[(int)place].Term == entry.Term.Value
                ? known[(int)place]
                : new NodeLogEntry(entry.Index.Value, entry.Term.Value, TextOf(entry));
        }

        return new NodeState($"{raft.Role}", raft.Term.Value)
        {
            Details = $"commit {raft.CommitIndex}, last {raft.LastIndex}, durable {raft.DurableIndex}",
            Commit = raft.CommitIndex.Value,
            Log = log,
        };
    }

    private static string TextOf(in LogEntry entry)
    {
        if (entry.Kind == EntryKind.NoOp)
            return "empty, begins the term";
        if (entry.Kind == EntryKind.Configuration && ConfigurationCodec.TryDecode(entry.Data.Span, out var members))
            return $"members {members}";
        try
        {
            var request = KvCommand.Decode(entry.Data).Request;
            return request.Value.Length switch
            {
                0 when request.Operation == KvOperation.BeginHistory => "the store begins its history",
                0 => $"{request}",
                <= LongestValue => $"{request} with '{new KvKey(request.Value.Span)}'",
                var length => $"{request} with {length} bytes",
            };
        }
        catch (InvalidDataException)
        {
            // The group has another state machine.
            return $"a command of {entry.Data.Length} bytes";
        }
    }
}
