using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>client lock</c>: holds a lock while a program runs, or until Ctrl+C.</summary>
internal static class LockCommand
{
    /// <summary>The terminal sends Ctrl+C to the program, too. It gets this time to end by itself.</summary>
    private static readonly TimeSpan _grace = TimeSpan.FromSeconds(5);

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
            "lock",
            "Run COMMAND with a lock and exit with its code, or print the fencing token and hold the lock until "
            + "Ctrl+C. If the lock is lost, kill COMMAND and exit with 1.")
        {
            name, program, ttl, wait,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var key = parsed.GetValue(name)!;
            var error = parsed.InvocationConfiguration.Error;
            var limit = parsed.GetValue(wait) is { } seconds ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan;
            await using var clerk = options.Connect(parsed);
            await using var held = await clerk.TryLockAsync(
                key, limit, TimeSpan.FromSeconds(parsed.GetValue(ttl)), cancellationToken);
            if (held is null)
            {
                await error.WriteLineAsync($"Another client holds the lock '{EscapedText.Of(key)}'.");
                return ExitCode.Failed;
            }

            var words = parsed.GetValue(program) ?? [];
            // The output belongs to the program, if there is one.
            JsonOutput.Print(
                parsed, new() { ["lock"] = key, ["token"] = held.Token }, words is [] ? [$"{held.Token}"] : []);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, cancellationToken);
            var exitCode = words is [] ? await HoldAsync(end.Token) : await RunAsync(words, held, end.Token);
            if (held.IsHeld)
                return exitCode;
            await error.WriteLineAsync($"The lock '{EscapedText.Of(key)}' is lost: its lease could not be renewed.");
            return ExitCode.Failed;
        });
        return command;
    }

    private static async Task<int> HoldAsync(CancellationToken end)
    {
        await Task.Delay(Timeout.Infinite, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ExitCode.Good;
    }

    /// <summary>Returns only when the program has ended, so that it never runs after the release.</summary>
    private static async Task<int> RunAsync(string[] words, ClerkLock held, CancellationToken end)
    {
        using var process = Start(words, held.Token);
        var exit = process.WaitForExitAsync(CancellationToken.None);
        await exit.WaitAsync(end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await exit.WaitAsync(_grace, held.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        process.Kill(entireProcessTree: true);
        await exit;
        return process.ExitCode;
    }

    private static Process Start(string[] words, long token)
    {
        var start = new ProcessStartInfo(words[0], words[1..]);
        start.Environment["FENCING_TOKEN"] = $"{token}";
        // The program must not inherit the settings that this process has made for itself.
        start.Environment.Remove("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS");
        PrivateFiles.EndForWholeProcess();
        try
        {
            return Process.Start(start)!;
        }
        catch (Exception failure) when (failure is Win32Exception or InvalidOperationException)
        {
            throw new UsageException($"COMMAND cannot be started. {failure.Message}");
        }
    }
}
