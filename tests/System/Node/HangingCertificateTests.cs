using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Hosting.Sockets;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

public sealed class HangingCertificateTests
{
    /// <summary>The reader of a FIFO waits for a writer, as it would for a disk that hangs.</summary>
    [UnixFact]
    public async Task Handshakes_use_the_last_certificates_while_a_file_hangs_and_new_ones_afterwards()
    {
        using var files = new TestCertificates();
        using var renewed = new TestCertificates();
        var credentials = new TlsCredentials(files.Nodes, NullLogger.Instance);
        var first = credentials.Current();
        var path = files.Nodes.CaFile;
        var text = await File.ReadAllTextAsync(path);
        File.Move(path, $"{path}.sound");
        Assert.Equal(0, (await Process.RunAsync("mkfifo", [path])).ExitCode);

        for (var handshake = 0; handshake < 100; handshake++)
            Assert.Same(first, await Task.Run(credentials.Current).WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Contains("does not answer", credentials.Problem, StringComparison.Ordinal);

        await File.WriteAllTextAsync(path, text);
        File.Move($"{path}.sound", path, overwrite: true);
        files.ReplaceBy(renewed);
        await Eventually.HoldsAsync("the new certificates are in force", () => credentials.Current() != first);
    }
}
