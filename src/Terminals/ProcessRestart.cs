using System.Collections;
using System.Runtime.InteropServices;

namespace RaftKv.Terminals;

/// <summary>Gives a program settings that the runtime reads only from its environment, and only at its start.</summary>
internal static partial class ProcessRestart
{
    /// <summary>
    /// Starts this program again in the same process, which keeps its id and its console. Returns only if the system
    /// cannot do this.
    /// </summary>
    /// <param name="commandLine">The name of the executable, and its arguments.</param>
    /// <param name="defaults">Further variables. One that the user has set keeps its value.</param>
    public static void Try(IEnumerable<string> commandLine, IReadOnlyDictionary<string, string> defaults)
    {
        if (!OperatingSystem.IsWindows() && Environment.ProcessPath is { } executable)
            Replace(executable, commandLine, defaults);
    }

    /// <summary>Like <see cref="Try"/> on Linux, with the name and the command line that the process has.</summary>
    public static void TryAsStarted(IReadOnlyDictionary<string, string> defaults)
    {
        const int AddressOfLoader = 7;
        const int NameOfExecutable = 31;
        const string CommandLine = "/proc/self/cmdline";
        // If a wrapper has started the dynamic loader itself, the command line is that of the loader.
        if (GetAuxiliaryValue(AddressOfLoader) != 0 && File.Exists(CommandLine)
            && Marshal.PtrToStringUTF8(GetAuxiliaryValue(NameOfExecutable)) is { } executable)
            Replace(executable, File.ReadAllText(CommandLine).Split('\0')[..^1], defaults);
    }

    private static void Replace(
        string executable, IEnumerable<string> commandLine, IReadOnlyDictionary<string, string> defaults)
    {
        var variables = new Dictionary<string, string>(defaults);
        foreach (DictionaryEntry own in Environment.GetEnvironmentVariables())
            variables[$"{own.Key}"] = $"{own.Value}";
        var environment = variables.Select(variable => $"{variable.Key}={variable.Value}");
        if (OperatingSystem.IsLinux())
            DeleteDiagnosticSocket();
        _ = Execute(executable, [.. commandLine, null], [.. environment, null]);
    }

    /// <summary>The next runtime needs the same name for the socket of tools such as dotnet-trace.</summary>
    private static void DeleteDiagnosticSocket()
    {
        const int StartTimeAfterName = 20;
        try
        {
            // The start time tells this process from one with the same id in another container.
            var afterName = File.ReadAllText("/proc/self/stat").Split(')')[^1];
            var startTime = afterName.Split(' ')[StartTimeAfterName];
            var socket = $"dotnet-diagnostic-{Environment.ProcessId}-{startTime}-socket";
            File.Delete(Path.Combine(Path.GetTempPath(), socket));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The program runs without that socket, too.
        }
    }

    [LibraryImport("libc", EntryPoint = "getauxval")]
    private static partial nint GetAuxiliaryValue(nuint type);

    [LibraryImport("libc", EntryPoint = "execve", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string file, string?[] arguments, string?[] variables);
}
