using System.IO.Hashing;
using System.IO.Pipes;
using System.Text;

namespace RaftKv.Node.Startup;

/// <summary>
/// Lets other commands control a running launcher: one line with a request, one with the answer. The launcher's
/// directory names it, and only the same user can connect.
/// </summary>
internal static class LauncherControl
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    /// <summary>Answers requests until it is told to stop.</summary>
    /// <param name="directory">The absolute path of the cluster's directory.</param>
    /// <param name="answer">Handles a request and returns the answer.</param>
    /// <param name="cancellationToken">Ends the service.</param>
    public static async Task ServeAsync(
        string directory, Func<string, Task<string>> answer, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                await using var pipe = new NamedPipeServerStream(
                    NameOf(directory), PipeDirection.InOut, 1, PipeTransmissionMode.Byte,
                    PipeOptions.Asynchronous | PipeOptions.CurrentUserOnly);
                await pipe.WaitForConnectionAsync(cancellationToken);
                try
                {
                    using var reader = new StreamReader(pipe, leaveOpen: true);
                    var request = await reader.ReadLineAsync(cancellationToken);
                    var reply = await answer(request ?? "");
                    await pipe.WriteAsync(Encoding.UTF8.GetBytes(reply + "\n"), cancellationToken);
                }
                catch (IOException)
                {
                    // The other command has ended.
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The launcher stops.
        }
    }

    /// <summary>Sends a request to the launcher of a directory.</summary>
    /// <exception cref="UsageException">No launcher runs there.</exception>
    public static async Task<string> AskAsync(string directory, string request, CancellationToken cancellationToken)
    {
        await using var pipe = new NamedPipeClientStream(
            ".", NameOf(Path.GetFullPath(directory)), PipeDirection.InOut,
            PipeOptions.Asynchronous | PipeOptions.CurrentUserOnly);
        try
        {
            await pipe.ConnectAsync(_patience, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new UsageException(
                $"No launcher runs for {Path.GetFullPath(directory)}. Start one with 'cluster --data {directory}'.");
        }

        await pipe.WriteAsync(Encoding.UTF8.GetBytes(request + "\n"), cancellationToken);
        using var reader = new StreamReader(pipe, leaveOpen: true);
        return await reader.ReadLineAsync(cancellationToken)
            ?? throw new IOException("The launcher has ended without an answer.");
    }

    /// <summary>On Unix, the name becomes a socket in the temporary directory, so it must be short.</summary>
    private static string NameOf(string directory) =>
        $"raftkv-{XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(directory)):x16}";
}
