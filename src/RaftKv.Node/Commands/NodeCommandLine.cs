using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using RaftKv.Client;
using RaftKv.Node.Startup;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary>The command line of this program.</summary>
internal static class NodeCommandLine
{
    /// <summary>How long a command may take to end after Ctrl+C or SIGTERM. Then the process is ended.</summary>
    private static readonly TimeSpan _terminationTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Runs one command.</summary>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static async Task<int> RunAsync(
        string[] arguments, TextWriter output, TextWriter error, CancellationToken cancellationToken = default)
    {
        var options = new ClientOptions();
        var root = CreateRoot(options);
        CommandHelp.Replace(root, NodeExamples.All);
        // A value may begin with @. Do not treat it as a file with more arguments.
        var syntax = new ParserConfiguration { ResponseFileTokenReplacer = null };
        var parsed = EtcdCommand.ParseAsRoot(arguments, syntax)
            ?? root.Parse(EtcdCommand.Shield(CommandHelp.Translate(arguments)), syntax);
        if (parsed.CommandResult.Command.Action is null && parsed.Tokens.All(token => token.Type == TokenType.Command))
        {
            var help = root.Parse([.. arguments, "--help"], syntax);
            await help.InvokeAsync(new InvocationConfiguration { Output = output }, cancellationToken);
            // A script gets the error that it knows, too.
            if (Screen.IsInteractive(output))
                return ExitCode.Usage;
        }

        if (Mistakes(parsed).ToArray() is [_, ..] mistakes)
            return await RefuseAsync(parsed, mistakes, error);

        foreach (var warning in Variables.Warnings())
            await error.WriteLineAsync(EscapedText.ForConsole(warning));
        var configuration = new InvocationConfiguration
        {
            Output = output,
            Error = error,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = LockCommand.IsChosen(parsed) ? null : _terminationTimeout,
        };
        try
        {
            // Before the command handles Ctrl+C, and before it reads a value from the same input.
            if (parsed.Action == parsed.CommandResult.Command.Action)
                options.LoginOf(parsed);
            return await parsed.InvokeAsync(configuration, cancellationToken);
        }
        catch (ClerkRefusedException exception) when (!exception.AcceptsClient)
        {
            const string Advice = "--cluster-id names the cluster, and --cacert, --cert and --key give certificates.";
            return await RefuseAsync(parsed, [exception.Message, Advice], error);
        }
        catch (UsageException exception)
        {
            return await RefuseAsync(parsed, [exception.Message], error);
        }
        catch (ArgumentException exception) when (exception.ParamName == "path")
        {
            return await RefuseAsync(parsed, [$"Cannot use a path: {exception.Message}"], error);
        }
        catch (KvRejectedException exception) when (parsed.CommandResult.Command is not AdministrationCommand)
        {
            // A retry does not help. Neither does the help text, which knows no permissions and no quotas.
            await error.WriteLineAsync(EscapedText.ForConsole(exception.Message));
            return ExitCode.Usage;
        }
        catch (Exception exception) when (exception is ClerkException or IOException or UnauthorizedAccessException)
        {
            await error.WriteLineAsync(EscapedText.ForConsole(exception.Message));
            if (exception is ClerkUnavailableException && parsed.CommandResult.Command is AdministrationCommand
                && await MajorityAdvice.FindAsync(options, parsed) is { } advice)
                await error.WriteLineAsync(advice);
            return FailureOf(parsed);
        }
        catch (OperationCanceledException)
        {
            await error.WriteLineAsync("Cancelled.");
            return FailureOf(parsed);
        }
        catch (Exception exception)
        {
            // An unexpected exception must not look like success or wrong usage.
            await error.WriteLineAsync(exception.ToString());
            return FailureOf(parsed);
        }
    }

    /// <summary>All commands, with their options.</summary>
    public static RootCommand CreateRoot(ClientOptions? options = null)
    {
        options ??= new ClientOptions();
        return new RootCommand("RaftKv: a replicated key-value store. Run its nodes, use it, or measure it.")
        {
            ServeCommand.Create(),
            ServeCommand.CreateInit(),
            EtcdCommand.Create(),
            RecoverCommand.Create(),
            ClusterCommand.Create(options),
            CertsCommand.Create(),
            ClientCommand.Create(options),
            SnapshotCommand.Create(options),
            InspectCommand.Create(),
            BenchCommand.Create(options),
            CompletionCommand.Create("raftkv"),
        };
    }

    private static int FailureOf(ParseResult parsed) =>
        parsed.CommandResult.Command is QuestionCommand ? ExitCode.NoAnswer : ExitCode.Failed;

    /// <summary>One line for each mistake; none if the command can run, or shows the help or the version.</summary>
    private static IEnumerable<string> Mistakes(ParseResult parsed)
    {
        if (parsed.Action is not ParseErrorAction && parsed.Action != parsed.CommandResult.Command.Action)
            return [];
        if (StrayFlags.Find(parsed).ToArray() is [_, ..] stray)
            return [.. stray, "If it is data, put `--` before it, and all options before that."];
        // The words after an unknown command are no further mistakes.
        IEnumerable<string> errors = parsed is { CommandResult.Command.Action: null, UnmatchedTokens: [var word, ..] }
            ? [$"Unrecognized command or argument '{word}'."]
            : parsed.Errors.Select(problem => problem.Message);
        return parsed.Errors.Count > 0
            ? errors.Append(StrayFlags.Guess(parsed)).Except([""])
            : parsed.Tokens.Where(token => SettingsText.IsDamaged(token.Value))
                .Select(token => $"'{token.Value}' is not UTF-8.");
    }

    private static async Task<int> RefuseAsync(ParseResult parsed, IEnumerable<string> problems, TextWriter error)
    {
        foreach (var problem in problems)
            await error.WriteLineAsync(EscapedText.ForConsole(problem));
        await error.WriteLineAsync(string.Join(' ', CommandHelp.Path(parsed.CommandResult.Command)) switch
        {
            "" => "Use --help to see the commands and their options.",
            // `etcd --help` would run the real etcd.
            "etcd" => "Use `raftkv etcd --help` to see its options.",
            var path => $"Use `{path} --help` to see its options.",
        });
        return ExitCode.Usage;
    }
}
