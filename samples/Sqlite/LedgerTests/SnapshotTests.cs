using Microsoft.Data.Sqlite;
using RaftKv.Consensus;
using Xunit;

namespace Samples;

public sealed class SnapshotTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task ACutHasExactlyTheEarlierPaymentsAlthoughAReaderHasBlockedIt()
    {
        var path = Path.Combine(_folder.FullName, "first.db");
        using var ledger = new Ledger(path);
        await ledger.ClearAsync(default);
        using var reader = new SqliteConnection($"Data Source={path};Pooling=false");
        reader.Open();
        using var read = new SqliteCommand("begin; select count(*) from payments", reader);
        read.ExecuteScalar();
        await ledger.ApplyAsync(new LogIndex(1), new Payment("before", "alice", 10).ToBytes(), default);
        await ledger.EndBatchAsync(default);

        var cut = ledger.CutAsync(default);
        reader.Close();
        await using var snapshot = await cut;
        await ledger.ApplyAsync(new LogIndex(2), new Payment("after", "alice", 10).ToBytes(), default);
        await ledger.EndBatchAsync(default);

        using var copy = new Ledger(Path.Combine(_folder.FullName, "second.db"));
        await copy.RestoreAsync(snapshot, default);
        Assert.Equal(new Account(10, 1), await copy.QueryAsync("alice"u8.ToArray(), default));
    }

    [Fact]
    public async Task SqliteKeepsItsLockAfterACut()
    {
        var path = Path.Combine(_folder.FullName, "locked.db");
        using var ledger = new Ledger(path);
        await ledger.ClearAsync(default);

        await (await ledger.CutAsync(default)).DisposeAsync();

        var descriptors = new DirectoryInfo("/proc/self/fd").GetFiles().Where(link => link.LinkTarget == path);
        Assert.Contains(
            descriptors,
            link => File.ReadAllText($"/proc/self/fdinfo/{link.Name}").Contains("POSIX", StringComparison.Ordinal));
    }

    [Fact]
    public async Task ASnapshotOfANewerSchemaIsRefused()
    {
        var path = Path.Combine(_folder.FullName, "newer.db");
        using (var newer = new SqliteConnection($"Data Source={path};Pooling=false"))
        {
            newer.Open();
            using var upgrade = new SqliteCommand("pragma user_version = 1", newer);
            upgrade.ExecuteNonQuery();
        }

        using var ledger = new Ledger(Path.Combine(_folder.FullName, "old.db"));
        await using var snapshot = File.OpenRead(path);
        await Assert.ThrowsAsync<InvalidDataException>(() => ledger.RestoreAsync(snapshot, default).AsTask());
    }
}
