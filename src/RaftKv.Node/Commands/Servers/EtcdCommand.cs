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

            var settings = new EtcdSettings(arguments, new HostComparer(cancellationToken));
            return ServeCommand.ExitCodeOf(await NodeHost.RunAsync(settings, cancellationToken));
        });
        return command;
    }

    /// <summary>Whether this process was started through a link or a copy that is called <c>etcd</c>.</summary>
    public static bool IsNameOfProcess() => RootCommand.ExecutableName == Name || NameOnLinux() == Name;

    /// <summary>Parses a command line without the root command, which must not have the name of a subcommand.</summary>
    /// <returns><see langword="null"/> if the root command has another name, and can parse the line.</returns>
    public static ParseResult? ParseAsRoot(string[] arguments, ParserConfiguration syntax) =>
        RootCommand.ExecutableName == Name && arguments is [Name, .. var flags]
            ? Create().Parse(["--", .. flags], syntax)
            : null;

    /// <summary>Keeps the parser of the other commands away from the flags, which have Go's syntax.</summary>
    public static string[] Shield(string[] arguments) =>
        arguments is [Name, .. var flags] ? [Name, "--", .. flags] : arguments;

    /// <summary>Only a native program gets its own name from .NET. Any other gets the path of its assembly.</summary>
    private static string? NameOnLinux()
    {
        const string commandLine = "/proc/self/cmdline";
        return OperatingSystem.IsLinux() && File.Exists(commandLine)
            ? Path.GetFileName(File.ReadAllText(commandLine).Split('\0')[0])
            : null;
    }

    private static string Help() => string.Join(
        Environment.NewLine,
        EtcdFlags.All.GroupBy(flag => (flag.Use, flag.Text)).SelectMany(flags => flags
            .Select(flag => $"  --{flag.Name}{(flag.Default.Length > 0 ? $" '{flag.Default}'" : "")}")
            .Append($"      {(flags.Key.Use == FlagUse.Used ? "" : $"{flags.Key.Use}. ")}{flags.Key.Text}"))
        .Prepend("Usage: raftkv etcd [flags]. Each flag also has a variable, such as ETCD_DATA_DIR for --data-dir."));
}
