namespace RaftKv.Storage;

/// <summary>
/// A <see cref="GuardedDisk"/> has lost a file. Unlike other errors of a disk, this must not end the process, because
/// its memory may have the last copy of the data.
/// </summary>
internal sealed class LostFileException(string name) : IOException($"{name} was deleted, replaced or truncated")
{
    public static bool IsCauseOf(Exception failure) => failure.GetBaseException() is LostFileException;
}
