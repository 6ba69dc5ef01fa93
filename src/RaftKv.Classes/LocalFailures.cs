using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;

namespace RaftKv.Classes;

/// <summary>The exceptions that only one server may meet. As a result, they would make the servers differ.</summary>
internal static class LocalFailures
{
    public static bool Include(Exception? failure) => failure switch
    {
        null => false,
        OutOfMemoryException or InsufficientExecutionStackException or StackOverflowException => true,
        // A stream over too short an argument ends on every server.
        IOException and not EndOfStreamException => true,
        UnauthorizedAccessException or ExternalException or PlatformNotSupportedException => true,
        TypeLoadException or ReflectionTypeLoadException or TypeInitializationException => true,
        MemberAccessException or BadImageFormatException or InvalidProgramException => true,
        RegexMatchTimeoutException or ThreadInterruptedException => true,
        AggregateException several => several.InnerExceptions.Any(Include),
        _ => Include(failure.InnerException),
    };
}
