using System.Diagnostics;
using RaftKv.Terminals;

namespace RaftKv.Sim.Commands;

/// <summary>
/// The runtime's settings for a sweep of clusters, as far as a project file cannot give them. A sweep has some 25,000
/// warm methods and no hot one, so compiling is its largest cost. No setting changes what a seed does, and a runtime
/// ignores one that it does not know. tests/Scenarios has the same settings.
/// </summary>
internal static class SweepRuntime
{
    private const string ProfilesOnlyHotCode = "DOTNET_TieredPGO_InstrumentOnlyHotCode";
    private const string OptimizationDelay = "DOTNET_TC_CallCountingDelayMs";
    private const string Profiles = "DOTNET_TieredPGO";
    private const string CommandLineFile = "/proc/self/cmdline";
    private const long YoungestBytes = 128L << 20;

    /// <summary>A restart would cut off a debugger, or a tool that has started this process to trace it.</summary>
    private static bool IsObserved => Debugger.IsAttached || IsSet("DOTNET_DiagnosticPorts");

    /// <summary>On Linux, starts a command again with its settings. Returns if it has them, or needs none.</summary>
    public static void Apply(string[] arguments)
    {
        if (SettingsFor(arguments) is not var (mark, settings) || IsSet(mark) || IsObserved)
            return;
        if (!OperatingSystem.IsLinux() || !File.Exists(CommandLineFile))
            return;
        // It also has the options of "dotnet" itself, and a zero after each word.
        var commandLine = File.ReadAllText(CommandLineFile).Split('\0').SkipLast(1);
        ProcessRestart.Try(commandLine, settings);
    }

    /// <returns>The settings, and the one whose presence shows that the command has them.</returns>
    private static (string Mark, Dictionary<string, string> Settings)? SettingsFor(string[] arguments) =>
        arguments switch
        {
            _ when arguments.Contains("--program") => null,
            [] or ["sweep" or "coverage" or "bench", ..] =>
                (ProfilesOnlyHotCode, SettingsOfSweep(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes)),
            // One run ends before optimized code pays off. So it gets the runtime's own delay, and not the project's.
            ["replay" or "timeline", ..] => (OptimizationDelay, new() { [OptimizationDelay] = $"{100:x}" }),
            // Some hundred short runs gain from optimized code, but end before a profile pays off.
            ["minimize" or "cause" or "report" or "diverge" or "lessons", ..] => (Profiles, new() { [Profiles] = "0" }),
            _ => null,
        };

    /// <summary>The runtime reads all these numbers as hexadecimal.</summary>
    private static Dictionary<string, string> SettingsOfSweep(long memoryBytes)
    {
        var settings = new Dictionary<string, string>
        {
            // The first code of a method gathers its profile, so the method is compiled twice and not three times.
            [ProfilesOnlyHotCode] = "0",
            // With a profile, the compiler would inline methods of up to 1,024 bytes. This is its limit without one.
            ["DOTNET_JitExtDefaultPolicyMaxILProf"] = $"{128:x}",
        };
        // More worlds then end before a collection has to move them. A small container has no room for that.
        if (memoryBytes >= 16 * YoungestBytes)
            settings["DOTNET_GCgen0size"] = $"{YoungestBytes:x}";
        return settings;
    }

    private static bool IsSet(string variable) => Environment.GetEnvironmentVariable(variable) is not null;
}
