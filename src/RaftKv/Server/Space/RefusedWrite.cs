using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// What the log keeps of a write for which the disks have no space: its number, and the mark that makes all replicas
/// refuse it. A retry of an applied write still gets its result.
/// </summary>
internal static class RefusedWrite
{
    private static readonly KvRequest _withoutData = KvRequest.Put("refused for a full disk", "");

    public static KvCommand InPlaceOf(KvCommand write) =>
        write with { Request = _withoutData, Parts = write.Parts with { HasNoSpace = true } };

    public static bool Is(KvCommand command) => command.Parts.HasNoSpace && command.Key == _withoutData.Key;
}
