namespace RaftKv.Storage;

/// <summary>The disk has no room for a snapshot or a spill. The storage still works.</summary>
internal sealed class DiskFullException(string message) : Exception(message)
{
    /// <summary>The beginning of the refusal that a client gets.</summary>
    public const string Refusal = "This server has no room on its disk";

    private const int NoSpace = 28;
    private const int QuotaExceededOnLinux = 122;
    private const int DiskFullOnWindows = unchecked((int)0x80070070);

    /// <summary>Whether a failure means that the disk is full.</summary>
    public static bool IsCauseOf(Exception failure) => failure is DiskFullException
        || (failure is IOException
            && failure.GetBaseException().HResult is NoSpace or QuotaExceededOnLinux or DiskFullOnWindows);
}
