using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Notes in which entry a user's state machine has thrown. The exception keeps its type, because the program may look
/// at it.
/// </summary>
internal static class FailedEntry
{
    private const string Key = "RaftKv.Entry";

    public static void Mark(Exception failure, LogIndex entry) => failure.Data[Key] = entry.Value;

    /// <summary>The message of a fault, with its entry if it has one.</summary>
    public static string Describe(Exception fault) => fault.Data[Key] is long entry
        ? $"the command in entry {entry} has thrown {fault.GetType().Name}: {fault.Message}"
        : fault.Message;
}
