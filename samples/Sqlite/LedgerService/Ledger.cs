using System.Text;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;
using RaftKv.Consensus;
using RaftKv.Server;

namespace Samples;

/// <summary>
/// Accounts and their payments in a SQLite database. The calls run one at a time on the thread pool, so they share one
/// connection, and may block.
/// </summary>
public sealed class Ledger(string path) : IAsyncStateMachine<Account>, IDisposable
{
    private const string Schema = """
        create table if not exists accounts (name text primary key, balance integer, payments integer);
        create table if not exists payments (id text primary key, balance integer, payments integer, memo text);
        """;

    private readonly SqliteConnection _database =
        new(new SqliteConnectionStringBuilder { DataSource = path, Pooling = false }.ToString());

    private readonly DiskSpace _space = new(path);

    // The payments of the open transaction. A full disk rolls them back, and then they are booked again.
    private readonly List<Payment> _batch = [];

    // It stays open with the database: closing any handle of a file releases SQLite's POSIX lock on that file.
    private SafeFileHandle? _mainFile;
    private FileStream? _snapshot;

    public long StateBytes => Number("select page_count * page_size from pragma_page_count, pragma_page_size");

    public bool WaitsForDiskSpace => _space.IsAwaited;

    private bool IsInTransaction => SQLitePCL.raw.sqlite3_get_autocommit(_database.Handle) == 0;

    public string? WhyUnreadable(ReadOnlyMemory<byte> command)
    {
        try
        {
            Commands.Read(command);
            return null;
        }
        catch (JsonException problem)
        {
            return problem.Message;
        }
    }

    public ValueTask ClearAsync(CancellationToken cancellationToken)
    {
        Delete();
        return _space.RetryAsync(Open, cancellationToken);
    }

    public async ValueTask<Account> ApplyAsync(
        LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        var payment = Commands.Read(command);
        Account? result = null;
        await _space.RetryAsync(() => InBatch(() => result = Book(payment)), cancellationToken);
        _batch.Add(payment);
        return result!;
    }

    public async ValueTask EndBatchAsync(CancellationToken cancellationToken)
    {
        await _space.RetryAsync(() => InBatch(() => Execute("commit")), cancellationToken);
        _batch.Clear();
    }

    public ValueTask<Account> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        new(AccountOf(Encoding.UTF8.GetString(query.Span)));

    public async ValueTask<Stream> CutAsync(CancellationToken cancellationToken)
    {
        // A checkpoint that a reader blocks does not throw. It returns 1, and leaves the main file incomplete.
        for (var attempts = 1; !await TryCheckpointAsync(cancellationToken); attempts++)
        {
            if (attempts == 100)
                throw new IOException($"Another program keeps {path} open, so the snapshot would be incomplete.");
            await Task.Delay(100, cancellationToken);
        }

        Execute("pragma wal_autocheckpoint = 0");
        _mainFile ??= File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var borrowed = new SafeFileHandle(_mainFile.DangerousGetHandle(), ownsHandle: false);
        return _snapshot = new FileStream(borrowed, FileAccess.Read) { Position = 0 };
    }

    public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        Delete();
        var chunk = new byte[1 << 20];
        long offset = 0;
        for (int length; (length = await snapshot.ReadAsync(chunk, cancellationToken)) > 0; offset += length)
            await _space.RetryAsync(() => WriteAt(offset, chunk.AsSpan(0, length)), cancellationToken);
        await _space.RetryAsync(Open, cancellationToken);
        // This schema has version 0. A build that stores more raises it, and this build would ignore that data.
        if (Number("pragma user_version") is not 0 and var version)
            throw new InvalidDataException($"The snapshot has schema {version}. Start the newer build.");
    }

    public void Dispose()
    {
        _database.Dispose();
        _mainFile?.Dispose();
    }

    private Account Book(Payment payment)
    {
        if (Find("select balance, payments from payments where id = ?1", payment.Id) is { } earlier)
            return earlier;

        var after = new Account(0, 0);
        foreach (var (name, amount) in payment.Postings())
        {
            var before = AccountOf(name);
            after = new Account(before.Balance + amount, before.Payments + 1);
            Execute("replace into accounts values (?1, ?2, ?3)", name, after.Balance, after.Payments);
        }

        Execute(
            "insert into payments values (?1, ?2, ?3, ?4)",
            payment.Id, after.Balance, after.Payments, payment.Memo ?? "");
        return after;
    }

    /// <summary>Runs a step in the transaction of the batch. If it fails, the next step repeats the batch.</summary>
    private void InBatch(Action step)
    {
        try
        {
            if (!IsInTransaction)
            {
                ResumeCheckpoints();
                Execute("begin");
                _batch.ForEach(payment => Book(payment));
            }

            step();
        }
        catch (SqliteException) when (IsInTransaction)
        {
            // SQLite has undone only the last statement, which may be half of a payment.
            Execute("rollback");
            throw;
        }
    }

    private async ValueTask<bool> TryCheckpointAsync(CancellationToken cancellationToken)
    {
        var isComplete = false;
        await _space.RetryAsync(() => isComplete = Number("pragma wal_checkpoint(truncate)") == 0, cancellationToken);
        return isComplete;
    }

    private void WriteAt(long offset, ReadOnlySpan<byte> bytes)
    {
        using var file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write);
        RandomAccess.Write(file, bytes, offset);
    }

    /// <summary>Lets SQLite write to the main file again, once the server has disposed the snapshot's stream.</summary>
    private void ResumeCheckpoints()
    {
        if (_snapshot is not { CanRead: false })
            return;
        _snapshot = null;
        Execute("pragma wal_autocheckpoint = 1000");
    }

    private void Open()
    {
        // An earlier attempt may have met a full disk.
        _database.Close();
        _database.Open();
        // Each start rebuilds the database from Raft's files, so SQLite need not flush.
        Execute("pragma synchronous = off");
        Execute("pragma journal_mode = wal");
        Execute(Schema);
    }

    private void Delete()
    {
        _database.Close();
        _mainFile?.Dispose();
        _mainFile = null;
        foreach (var suffix in (string[])["", "-wal", "-shm", "-journal"])
            File.Delete(path + suffix);
    }

    private Account AccountOf(string name) =>
        Find("select balance, payments from accounts where name = ?1", name) ?? new Account(0, 0);

    private Account? Find(string sql, string key)
    {
        using var command = Prepare(sql, key);
        using var row = command.ExecuteReader();
        return row.Read() ? new Account(row.GetInt64(0), row.GetInt64(1)) : null;
    }

    private long Number(string sql)
    {
        using var command = Prepare(sql);
        return (long)command.ExecuteScalar()!;
    }

    private void Execute(string sql, params object[] values)
    {
        using var command = Prepare(sql, values);
        command.ExecuteNonQuery();
    }

    private SqliteCommand Prepare(string sql, params object[] values)
    {
        var command = new SqliteCommand(sql, _database);
        foreach (var (position, value) in values.Index())
            command.Parameters.AddWithValue($"?{position + 1}", value);
        return command;
    }
}
