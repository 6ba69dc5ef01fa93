using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.CompilerServices;
using Microsoft.Data.Sqlite;
using RaftKv.Consensus;
using Xunit;

namespace Samples;

public sealed class FullDiskTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task ABatchWaitsForSpaceAndThenHasEachPaymentOnce()
    {
        using var ledger = new Ledger(Path.Combine(_folder.FullName, "ledger.db"));
        await ledger.ClearAsync(default);
        LimitPages(ledger, 10);
        await ledger.ApplyAsync(new LogIndex(1), new Payment("short", "alice", 10).ToBytes(), default);

        var payment = new Payment("long", "alice", 10, Memo: new string('x', 100_000));
        var applying = ledger.ApplyAsync(new LogIndex(2), payment.ToBytes(), default);

        Assert.True(ledger.WaitsForDiskSpace);
        LimitPages(ledger, 1000);
        Assert.Equal(new Account(20, 2), await applying);
        await ledger.EndBatchAsync(default);
        Assert.False(ledger.WaitsForDiskSpace);
        Assert.Equal(new Account(20, 2), await ledger.QueryAsync("alice"u8.ToArray(), default));
    }

    [Fact]
    public async Task ARestoreWaitsForSpace()
    {
        using var original = new Ledger(Path.Combine(_folder.FullName, "original.db"));
        await original.ClearAsync(default);
        await original.ApplyAsync(new LogIndex(1), new Payment("first", "alice", 10).ToBytes(), default);
        await original.EndBatchAsync(default);
        await using var snapshot = await original.CutAsync(default);
        var path = Path.Combine(_folder.FullName, "copy.db");
        using var copy = new Ledger(path);
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));

        var restoring = copy.RestoreAsync(pipe.Reader.AsStream(), default).AsTask();
        File.CreateSymbolicLink(path, "/dev/full");
        await snapshot.CopyToAsync(pipe.Writer);
        await pipe.Writer.CompleteAsync();

        for (var polls = 0; polls < 3000 && !copy.WaitsForDiskSpace && !restoring.IsCompleted; polls++)
            await Task.Delay(10);
        Assert.True(copy.WaitsForDiskSpace);
        File.Delete(path);
        await restoring;
        Assert.Equal(new Account(10, 1), await copy.QueryAsync("alice"u8.ToArray(), default));
    }

    [Fact]
    public async Task SigtermEndsAStartThatWaitsForSpace()
    {
        // The directory of the database leads to a file system without any space.
        Directory.CreateSymbolicLink(Path.Combine(_folder.FullName, "machine-0"), "/proc/self");
        string[] arguments =
        [
            Path.GetFullPath("LedgerService.dll"), "--Raft:Id=1", "--Raft:Start=Init", "--urls=http://127.0.0.1:0",
            $"--Raft:Members:1=127.0.0.1:{FreePort()}", "--Raft:DataDirectory=.",
        ];
        using var server = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = _folder.FullName,
            RedirectStandardOutput = true,
        })!;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await using var kill = deadline.Token.Register(server.Kill);
        string? line;
        do
            line = await server.StandardOutput.ReadLineAsync();
        while (line is not null && !line.Contains("the disk has no room", StringComparison.Ordinal));
        Assert.NotNull(line);

        server.Signal(PosixSignal.SIGTERM);
        await server.StandardOutput.ReadToEndAsync();
        await server.WaitForExitAsync();

        Assert.Equal(0, server.ExitCode);
    }

    private static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    /// <summary>At this limit, SQLite fails with the error of a full disk.</summary>
    private static void LimitPages(Ledger ledger, int pages)
    {
        using var command = new SqliteCommand($"pragma max_page_count = {pages}", DatabaseOf(ledger));
        command.ExecuteNonQuery();
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_database")]
    private static extern ref SqliteConnection DatabaseOf(Ledger ledger);
}
