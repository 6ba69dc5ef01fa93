using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Maintenance;

/// <summary>
/// Tells the data of a store from that of a user's own state machine. The recovery of a store leaves out the commands
/// that it cannot read, and these would be all of the user's.
/// </summary>
internal static class StoreEvidence
{
    /// <summary>Requires that a group without a snapshot has no commands, or those of a store.</summary>
    /// <remarks>A snapshot proves itself when it is loaded.</remarks>
    /// <exception cref="IOException">Nothing identifies a store.</exception>
    public static void Require(NodeId node, SnapshotId snapshot, IEnumerable<LogEntry> entries)
    {
        if (snapshot == SnapshotId.None && AreOfOtherProgram(entries))
            throw Refusal(node, "Its log has commands that are not those of a store.");
    }

    /// <summary>Judges a log from its first entry on.</summary>
    public static bool AreOfOtherProgram(IEnumerable<LogEntry> entries)
    {
        var readable = 0;
        var unreadable = 0;
        foreach (var entry in entries.Where(entry => entry.Kind == EntryKind.Command))
        {
            var operation = OperationOf(entry);
            if (operation is KvOperation.BeginHistory or KvOperation.OpenSession)
                return false;
            if (operation is null)
                unreadable++;
            else
                readable++;
        }

        // A few of a user's commands may happen to look like those of a store.
        return unreadable > readable;
    }

    public static bool IsReadable(LogEntry command) => OperationOf(command) is not null;

    /// <summary>The error for a snapshot that is whole, but that a store cannot load.</summary>
    public static IOException RefusalOfSnapshot(NodeId node, InvalidDataException problem) =>
        Refusal(node, $"A store cannot load its snapshot: {problem.Message.TrimEnd('.')}.", problem);

    private static IOException Refusal(NodeId node, string evidence, Exception? cause = null) => new(
        $"The data of {node.Name} does not seem to be a key-value store, so nothing has changed. {evidence} If your "
            + "own program replicates a state machine there, recover the node in that program, with "
            + "Start=RecoverWithDataLoss or ClusterRecovery.OpenAsync.",
        cause);

    private static KvOperation? OperationOf(LogEntry command)
    {
        try
        {
            return KvCommandCodec.Decode(command.Data).Request.Operation;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
