using System.Net.Sockets;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Security;
using System.Text.RegularExpressions;

namespace RaftKv.Classes;

/// <summary>The exceptions that only one server may meet. As a result, they would make the servers differ.</summary>
internal static class LocalFailures
{
    /// <summary>The HResult of an <see cref="IOException"/> without an error of the operating system.</summary>
    private const int NoSystemError = unchecked((int)0x80131620);

    public static bool Include(Exception? failure) => failure switch
    {
        null => false,
        _ when IsBadText(failure) => false,
        OutOfMemoryException or InsufficientExecutionStackException or StackOverflowException => true,
        IOException stream when !IsBadBytes(stream) => true,
        UnauthorizedAccessException or ExternalException or PlatformNotSupportedException => true,
        TypeLoadException or ReflectionTypeLoadException or TypeInitializationException => true,
        MemberAccessException or BadImageFormatException or InvalidProgramException => true,
        RegexMatchTimeoutException or ThreadInterruptedException => true,
        AggregateException several => several.InnerExceptions.Any(Include),
        _ => Include(failure.InnerException),
    };

    /// <summary>Whether a parser of .NET has wrapped an error of the system that its text has caused.</summary>
    private static bool IsBadText(Exception failure) => failure switch
    {
        // On Unix, the name of a time zone is a path. "Europe" is a directory, which no one may read as a file.
        TimeZoneNotFoundException { InnerException: FileNotFoundException or DirectoryNotFoundException } => true,
        SecurityException { InnerException: UnauthorizedAccessException } => true,
        // IPAddress.Parse
        FormatException { InnerException: SocketException { SocketErrorCode: SocketError.InvalidArgument } } => true,
        _ => false,
    };

    /// <summary>Whether a reader of .NET, such as a BinaryReader or a ZLibStream, has refused its bytes.</summary>
    private static bool IsBadBytes(IOException failure) => failure switch
    {
        EndOfStreamException => true,
        { HResult: NoSystemError, Source: "System.Private.CoreLib" } => true,
        // Only the message tells zlib's lack of memory from its other errors.
        { HResult: NoSystemError, Source: "System.IO.Compression" } =>
            !failure.Message.Contains("memory", StringComparison.OrdinalIgnoreCase),
        _ => false,
    };
}
