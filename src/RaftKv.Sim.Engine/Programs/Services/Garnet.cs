using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Runs Microsoft.Garnet, a server for the protocol of Redis, as a simulated program. The server comes from the
/// packages of a user's program, so the simulator does not depend on it.
/// </summary>
internal static class Garnet
{
    public const string HowToInstall = "it runs Microsoft.Garnet. Add that package to your test project, or on the "
        + "command line to one of the programs: dotnet add package Microsoft.Garnet";

    private const string AssemblyName = "Garnet.host";

    /// <summary>The server's own defaults reserve gigabytes, and write files through a native library.</summary>
    private static string[][] Defaults =>
    [
        ["--bind", "0.0.0.0"], ["--memory", "64m"], ["--page", "1m"], ["--index", "1m"],
        ["--device-type", "RandomAccess"], ["--lua"],
    ];

    /// <summary>Returns whether a native function, "NAME of LIBRARY", belongs to the Lua of this server.</summary>
    /// <remarks>Lua only computes: the server gives scripts no files, clocks or sockets.</remarks>
    public static bool MayCall(string function) =>
        function.EndsWith(" of lua54", StringComparison.Ordinal) && ProgramProcess.Current.Host.IsRedis;

    /// <summary>Returns whether a program has the package.</summary>
    public static bool IsBeside(string? program) =>
        program is not null && File.Exists(Path.Combine(Path.GetDirectoryName(program)!, $"{AssemblyName}.dll"));

    /// <summary>Returns the main method of the server.</summary>
    public static Func<string[], object?> MainOf(ProgramCode program)
    {
        var type = program.Load(new AssemblyName(AssemblyName))?.GetType("Garnet.GarnetServer");
        var create = type?.GetConstructors().FirstOrDefault(each => each.GetParameters() is [var first, .. var rest]
            && first.ParameterType == typeof(string[]) && Array.TrueForAll(rest, other => other.IsOptional));
        if (create is null || type!.GetMethod("Start", Type.EmptyTypes) is not { } start)
            throw new UnsupportedProgramException(
                $"The simulator cannot start the version of Microsoft.Garnet in {program.Folder}. Use version 2.");
        var optional = create.GetParameters().Skip(1).Select(parameter => parameter.DefaultValue).ToArray();
        return arguments =>
        {
            var missing = Defaults.Where(option => !arguments.Contains(option[0]));
            string[] all = [.. arguments, .. missing.SelectMany(option => option)];
            var server = create.Invoke(BindingFlags.DoNotWrapExceptions, null, [all, .. optional], null);
            start.Invoke(server, BindingFlags.DoNotWrapExceptions, null, [], null);
            return new TaskCompletionSource(server).Task;
        };
    }
}
