using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>
/// Starts a program as a POSIX shell would. The runtime alone looks beside this program and in the current directory
/// before it searches <c>PATH</c>, and its children inherit that it ignores SIGPIPE.
/// </summary>
internal static partial class ShellStart
{
    private const int BrokenPipe = 13;
    private const int MayExecute = 1;
    private const int NoSuchFile = 2;
    private const int UnknownFormat = 8;

    /// <exception cref="Win32Exception">The program is not found, or cannot be started.</exception>
    public static Process Run(ProcessStartInfo start)
    {
        if (OperatingSystem.IsWindows())
            return Process.Start(start)!;
        start.FileName = Find(start.FileName)
            ?? throw new Win32Exception(NoSuchFile, $"No directory of PATH has the program '{start.FileName}'.");
        // A new program gets the default in place of a handler. The default here would let a closed socket end us.
        var before = SetHandler(BrokenPipe, HarmlessFunction.Address);
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception failure) when (failure.NativeErrorCode == UnknownFormat)
        {
            // A script without a first line that names its interpreter.
            start.ArgumentList.Insert(0, start.FileName);
            start.FileName = "/bin/sh";
            return Process.Start(start)!;
        }
        finally
        {
            _ = SetHandler(BrokenPipe, before);
        }
    }

    private static string? Find(string program)
    {
        if (program.Contains('/', StringComparison.Ordinal))
            return Path.IsPathRooted(program) ? program : Path.Combine(Environment.CurrentDirectory, program);
        // An empty entry stands for the current directory.
        return (Environment.GetEnvironmentVariable("PATH") ?? "/usr/bin:/bin").Split(':')
            .Select(folder => Path.IsPathRooted(folder) ? folder : Path.Combine(Environment.CurrentDirectory, folder))
            .Select(folder => Path.Combine(folder, program))
            .FirstOrDefault(path => File.Exists(path) && Access(path, MayExecute) == 0);
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);
}
