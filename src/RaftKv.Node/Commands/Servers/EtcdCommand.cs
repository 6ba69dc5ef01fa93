using System.Collections;
using System.CommandLine;
using RaftKv.Etcd.Services;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>etcd</c> runs the node of <c>serve</c> with etcd's flags and variables.</summary>
internal static class EtcdCommand
{
    public const string Name = "etcd";

    public static Command Create()
    {
        var flags = new Argument<string[]>("flags") { Description = "Flags; see `raftkv etcd --help`." };
        var command = new Command(Name, "Run one node with the flags and variables of etcd.") { flags };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
                .ToDictionary(variable => (string)variable.Key, variable => (string?)variable.Value ?? "");
            var arguments = EtcdArguments.Parse(parsed.GetValue(flags) ?? [], environment);
            if (arguments.WantsHelp || arguments.IsOn("version"))
            {
                await parsed.InvocationConfiguration.Output.WriteLineAsync(
                    arguments.WantsHelp ? Help() : $"etcd Version: {MaintenanceService.Version}\nServed by RaftKv");
                return ExitCode.Good;
            }

            var settings = new EtcdSettings(arguments);
            return ServeCommand.ExitCodeOf(await NodeHost.RunAsync(settings, cancellationToken));
        });
        return command;
    }

    /// <summary>Whether this process was started through a link or a copy that is called <c>etcd</c>.</summary>
    public static bool IsNameOfProcess() => Path.GetFileName(StartedAs()) is Name or $"{Name}.exe";

    /// <summary>Keeps the parser of the other commands away from the flags, which have Go's syntax.</summary>
    public static string[] Shield(string[] arguments) =>
        arguments is [Name, .. var flags] ? [Name, "--", .. flags] : arguments;

    /// <summary>Only a native program gets its own name from .NET. Any other gets the path of its assembly.</summary>
    private static string StartedAs()
    {
        const string commandLine = "/proc/self/cmdline";
        return OperatingSystem.IsLinux() && File.Exists(commandLine)
            ? File.ReadAllText(commandLine).Split('\0')[0]
            : Environment.GetCommandLineArgs()[0];
    }

    private static string Help() => string.Join(
        Environment.NewLine,
        EtcdFlags.All.GroupBy(flag => (flag.Use, flag.Text)).SelectMany(flags => flags
            .Select(flag => $"  --{flag.Name}{(flag.Default.Length > 0 ? $" '{flag.Default}'" : "")}")
            .Append($"      {(flags.Key.Use == FlagUse.Used ? "" : $"{flags.Key.Use}. ")}{flags.Key.Text}"))
        .Prepend("Usage: raftkv etcd [flags]. Each flag also has a variable, such as ETCD_DATA_DIR for --data-dir."));
}
