using System.CommandLine;
using System.CommandLine.Parsing;
using System.Threading.Channels;

namespace RaftKv.Node.Commands;

/// <summary><c>client lock</c>: holds a lock while a program runs, or until Ctrl+C.</summary>
internal static class LockCommand
{
    private const string Name = "lock";

    /// <summary>Whether this command runs. It handles signals itself, because a job may take long to stop.</summary>
    public static bool IsChosen(ParseResult parsed) => parsed.CommandResult.Command.Name == Name;

    public static Command Create(ClientOptions options)
    {
        var name = ClientOptions.Key();
        name.Description = "The name of the lock.";
        var program = new Argument<string[]>("COMMAND")
        {
            Description = "A program and its arguments, after `--`. It finds the fencing token in FENCING_TOKEN.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var ttl = NumberOption.Create(
            "--ttl", "Seconds after which others get the lock if this process is silent.", 10, 1, 86_400);
        var wait = NumberOption.CreateOptional(
            "--wait", "Give up after this many seconds. Default: wait until the lock is free.", 0, 86_400);
        var command = new Command(
            Name,
            "Run COMMAND with a lock and exit with its code, or print the fencing token and hold the lock until "
            + "Ctrl+C. Signals are passed on to COMMAND. If the lock is lost, kill COMMAND and exit with 1.")
        {
            name, program, ttl, wait,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var key = parsed.GetValue(name)!;
            var error = parsed.InvocationConfiguration.Error;
            var words = parsed.GetValue(program) ?? [];
            if (words is [] && parsed.Tokens[^1].Type == TokenType.DoubleDash)
                await error.WriteLineAsync("No command was given after `--`, so the lock will be held until Ctrl+C.");
            var limit = parsed.GetValue(wait) is { } seconds ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan;
            var signals = Channel.CreateUnbounded<int>();
            // It is not disposed, because a signal can come at any time.
            var signalled = new CancellationTokenSource();
            var stop = signalled.Token;
            using var caught = new StopSignals(OnSignal);
            using var cancellation = cancellationToken.Register(() => OnSignal(StopSignals.Terminate));
            await using var clerk = options.Connect(parsed);
            await using var held = await clerk.TryLockAsync(
                key, limit, TimeSpan.FromSeconds(parsed.GetValue(ttl)), stop);
            if (held is null)
            {
                await error.WriteLineAsync($"Another client holds the lock '{EscapedText.Of(key)}'.");
                return ExitCode.Failed;
            }

            // The output belongs to the program, if there is one.
            JsonOutput.Print(
                parsed, new() { ["lock"] = key, ["token"] = held.Token }, words is [] ? [$"{held.Token}"] : []);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stop);
            var exitCode = words is []
                ? await HoldAsync(end.Token)
                : await LockedJob.RunAsync(words, held, signals.Reader, stop);
            if (held.IsHeld)
                return exitCode;
            await error.WriteLineAsync($"The lock '{EscapedText.Of(key)}' is lost: its lease could not be renewed.");
            return ExitCode.Failed;

            void OnSignal(int number)
            {
                signals.Writer.TryWrite(number);
                signalled.Cancel();
            }
        });
        return command;
    }

    private static async Task<int> HoldAsync(CancellationToken end)
    {
        await Task.Delay(Timeout.Infinite, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ExitCode.Good;
    }
}
