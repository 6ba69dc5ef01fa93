using System.CommandLine;
using System.Runtime.ExceptionServices;
using RaftKv.Client;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>client demo</c>: puts numbers and reads them back, even while the leader changes.</summary>
internal static class DemoCommand
{
    public static Command Create(ClientOptions options)
    {
        var count = NumberOption.CreateOptional(
            "--count", "How many numbers each client puts. Default: until Ctrl+C.", 1, int.MaxValue);
        var clients = NumberOption.Create("--clients", "Concurrent clients, all on one key.", 1, 1, 100);
        var history = new Option<string?>("--history")
        {
            Description = "At the end, write all calls and responses to this file, for `historychecker check FILE`.",
            HelpName = "FILE",
        };
        var append = new Option<bool>("--append")
        {
            Description = "Append the numbers. Then a history shows every lost write; a later put would hide it.",
        };
        var command = new Command("demo", "Put and get five numbers a second. Kill the leader while it runs.")
        {
            count, clients, append, history, options.ShortAddressFile,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var file = parsed.GetValue(history) is { } path ? Open(path) : null;
            var recorded = file is null ? null : new ClerkHistory();
            var output = TextWriter.Synchronized(JsonOutput.TextStream(parsed));
            // No one else writes this key, so a single client must read what it has put.
            var key = $"demo-{Environment.ProcessId}";
            var alone = parsed.GetValue(clients) == 1;
            await using var reader = new ReaderMonitor(parsed.InvocationConfiguration.Output, cancellationToken);
            // A history is of use even if nobody reads the output.
            var stop = file is null ? reader.Token : cancellationToken;
            var some = new List<DemoClient>();
            try
            {
                for (var client = 1; client <= parsed.GetValue(clients); client++)
                {
                    var observer = new DemoObserver(recorded?.Observer(client));
                    var clerk = options.Connect(parsed, clerkOptions => clerkOptions with
                    {
                        OperationTimeout = Timeout.InfiniteTimeSpan,
                        Observer = observer,
                    });
                    some.Add(new DemoClient(clerk, observer, output, key, alone ? null : $"{client}.")
                    {
                        Appends = parsed.GetValue(append),
                    });
                }

                // This time-out covers only the first response. After that, the demo waits for ever.
                var patience = TimeSpan.FromSeconds(parsed.GetValue(options.Timeout));
                return await RunAsync(some, parsed.GetValue(count) ?? long.MaxValue, patience, parsed, stop);
            }
            finally
            {
                foreach (var client in some)
                    await client.DisposeAsync();
                if (file is not null)
                {
                    recorded!.WriteTo(file);
                    await file.FlushAsync(CancellationToken.None);
                    // Some file systems report a lost write only here. A pipe cannot be flushed.
                    if (file.CanSeek)
                        UnixFile.Flush(file.SafeFileHandle, file.Name);
                }
            }
        });
        return command;
    }

    private static async Task<int> RunAsync(
        List<DemoClient> clients, long count, TimeSpan patience, ParseResult parsed,
        CancellationToken cancellationToken)
    {
        var error = parsed.InvocationConfiguration.Error;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        stop.CancelAfter(patience);
        var isGood = true;
        Exception? failure = null;
        var running = clients.Select(client => client.RunAsync(
            count, () => stop.CancelAfter(Timeout.InfiniteTimeSpan), stop.Token));
        await foreach (var ended in Task.WhenEach(running))
        {
            try
            {
                isGood &= await ended;
            }
            catch (Exception exception) when (
                exception is OperationCanceledException
                    or ClerkOutcomeUnknownException { InnerException: OperationCanceledException }
                && stop.IsCancellationRequested)
            {
                // This client was told to stop.
            }
            catch (KvRejectedException rejected)
            {
                await error.WriteLineAsync(rejected.Message);
                isGood = false;
            }
            catch (Exception exception)
            {
                // It is rethrown when all clients have ended.
                failure ??= exception;
            }

            // One failed client ends the demo for all.
            if (!isGood || failure is not null)
                await stop.CancelAsync();
        }

        if (failure is not null)
            ExceptionDispatchInfo.Throw(failure);
        if (isGood && stop.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            await error.WriteLineAsync(
                $"No response within {patience.TotalSeconds} s. {clients[0].Problems}. "
                + "Is the cluster running? Check --endpoints and --cluster-id.");
            return ExitCode.Failed;
        }

        var readBack = clients.Count == 1 ? "each read back" : "with a read after each";
        var writes = clients.Sum(client => client.Rounds);
        var longestMs = Math.Round(clients.Max(client => client.Longest).TotalMilliseconds);
        JsonOutput.Print(
            parsed, new() { ["passed"] = isGood, ["writes"] = writes, ["longestWaitMs"] = longestMs },
            $"{writes} writes, {readBack}; the longest wait was {longestMs} ms");
        return isGood ? ExitCode.Good : ExitCode.Failed;
    }

    private static FileStream Open(string path)
    {
        try
        {
            PrivateFiles.Prepare(path);
            return File.Create(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"--history {path}: {failure.Message}");
        }
    }
}
