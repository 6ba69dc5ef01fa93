namespace RaftKv.Storage;

/// <summary>
/// The error with which Windows refuses to open, rename or delete a file that another program holds open. Unlike other
/// errors of a disk, it changes nothing, so the operation may be repeated.
/// </summary>
internal static class SharingViolation
{
    /// <summary><c>ERROR_SHARING_VIOLATION</c> as the <see cref="Exception.HResult"/> of an exception.</summary>
    public const int Code = unchecked((int)0x80070020);

    /// <summary>Whether an operation has failed with this error.</summary>
    public static bool IsCauseOf(Exception failure) => failure.HResult == Code;
}
