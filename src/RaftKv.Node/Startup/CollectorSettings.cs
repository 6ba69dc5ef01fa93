using System.Collections;
using System.Runtime.InteropServices;

namespace RaftKv.Node.Startup;

/// <summary>
/// The garbage collector's settings. This program has those of a node, in its project file: with small budgets it
/// collects more often, and each pause is short enough for heartbeats. A measured client does better with the runtime's
/// own settings. The runtime reads them only when it starts, so the client starts itself again.
/// </summary>
internal static partial class CollectorSettings
{
    private static readonly string[] _names = ["DOTNET_GCGen0MaxBudget", "DOTNET_GCGen1MaxBudget"];

    /// <summary>
    /// Starts this program again in the same process, with the runtime's own settings. Returns if that was done, or if
    /// the system cannot do this.
    /// </summary>
    public static void Reset(string[] arguments)
    {
        if (OperatingSystem.IsWindows() || _names.Any(name => Environment.GetEnvironmentVariable(name) != null))
            return;
        var variables = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Select(variable => $"{variable.Key}={variable.Value}")
            .Concat(_names.Select(name => $"{name}=0"));
        _ = Execute(Environment.ProcessPath!, [.. NodeProcess.Program, .. arguments, null], [.. variables, null]);
    }

    [LibraryImport("libc", EntryPoint = "execve", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string file, string?[] arguments, string?[] variables);
}
