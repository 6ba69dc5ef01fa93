namespace RaftKv.Storage;

/// <summary>
/// Tells the errors of a state machine's own files from those of the node's disk. The former stop only their group.
/// The exception keeps its type, because the program may look at it.
/// </summary>
internal static class StateMachineFault
{
    private const string Key = "RaftKv.StateMachineFault";

    public static void Mark(IOException failure) => failure.Data[Key] = true;

    public static bool IsMarked(IOException failure) => failure.Data.Contains(Key);
}
