using RaftKv.Consensus;

namespace RaftKv.Sim;

/// <summary>Describes a server for the picture of a run.</summary>
internal static class RaftState
{
    private const int ShownEntries = 12;

    public static NodeState Of(Raft raft)
    {
        var first = Math.Max(raft.FirstIndex.Value, raft.LastIndex.Value - ShownEntries + 1);
        var log = new NodeLogEntry[raft.LastIndex.Value - first + 1];
        for (var position = 0; position < log.Length; position++)
        {
            var entry = raft.Log[new LogIndex(first + position)];
            log[position] = new NodeLogEntry(entry.Index.Value, entry.Term.Value, TextOf(entry));
        }

        return new NodeState($"{raft.Role}", raft.Term.Value)
        {
            Details = $"commit {raft.CommitIndex}, last {raft.LastIndex}, durable {raft.DurableIndex}",
            Commit = raft.CommitIndex.Value,
            Log = log,
        };
    }

    private static string TextOf(in LogEntry entry) => entry.Kind switch
    {
        EntryKind.NoOp => "the first entry of a leader",
        EntryKind.Configuration => "the members",
        _ => $"a command of {entry.Data.Length} bytes",
    };
}
