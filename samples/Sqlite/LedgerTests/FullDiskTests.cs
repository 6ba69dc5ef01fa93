using System.IO.Pipelines;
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

    /// <summary>At this limit, SQLite fails with the error of a full disk.</summary>
    private static void LimitPages(Ledger ledger, int pages)
    {
        using var command = new SqliteCommand($"pragma max_page_count = {pages}", DatabaseOf(ledger));
        command.ExecuteNonQuery();
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_database")]
    private static extern ref SqliteConnection DatabaseOf(Ledger ledger);
}
