using System.Diagnostics;
using Microsoft.Data.Sqlite;

namespace RaftKv.LibraryPrograms;

/// <summary>Uses the many kinds of SQLite's databases.</summary>
internal static class Databases
{
    private static readonly string _shipped = Path.Combine(AppContext.BaseDirectory, "shipped.db");

    public static SqliteConnection Open(string source)
    {
        var database = new SqliteConnection($"Data Source={source}");
        database.Open();
        return database;
    }

    public static string Run(this SqliteConnection database, string sql)
    {
        using var command = new SqliteCommand(sql, database);
        return $"{command.ExecuteScalar()}";
    }

    /// <summary>Creates a database beside the program. This runs outside the simulator.</summary>
    public static void Ship()
    {
        File.Delete(_shipped);
        using var database = Open(_shipped);
        database.Run("CREATE TABLE prices (cents); INSERT INTO prices VALUES (120)");
    }

    /// <summary>Each host and seed must begin with empty databases, and with the shipped one as it came.</summary>
    public static void Check()
    {
        string[] sources =
        [
            ":memory:", "", "shared;Mode=Memory;Cache=Shared", "file:/named?vfs=memdb", "relative.db",
            "file:/data/other.db?vfs=unix-dotfile",
        ];
        // The connections stay open, as in a process that is killed.
        foreach (var database in sources.Select(Open).ToList())
        {
            database.Run("PRAGMA mmap_size=1000000; PRAGMA threads=4; CREATE TABLE t (x); INSERT INTO t VALUES (1)");
            Thread.Sleep(10);
            Trace.Assert(database.Run("SELECT count(*) FROM t") == "1", database.DataSource);
        }

        using var shipped = Open(_shipped);
        Trace.Assert(shipped.Run("UPDATE prices SET cents = cents + 1 RETURNING cents") == "121");
        shipped.Run("VACUUM; VACUUM INTO '/data/backup.db'");
        Trace.Assert(File.ReadAllBytes("/data/backup.db").AsSpan().StartsWith("SQLite format 3"u8));
        Trace.Assert(shipped.Run("SELECT unixepoch()") == $"{DateTimeOffset.UtcNow.ToUnixTimeSeconds()}");
        Console.WriteLine(shipped.Run("SELECT random()"));
    }

    /// <summary>Threads move money between two accounts. Their sum must stay, also after a crash.</summary>
    public static void Transfer()
    {
        const string Source = "/data/bank.db;Cache=Shared";
        using (var first = Open(Source))
            first.Run("CREATE TABLE IF NOT EXISTS accounts AS SELECT 1 AS id, 0 AS cents UNION SELECT 2, 0");
        Parallel.For(0, 3, new ParallelOptions { MaxDegreeOfParallelism = 3 }, thread =>
        {
            using var database = Open(thread == 0 ? "/data/bank.db" : Source);
            for (var i = 0; i < 30; i++)
            {
                using var transaction = database.BeginTransaction();
                new SqliteCommand(
                    "UPDATE accounts SET cents = cents + 1 WHERE id = 1;"
                    + "UPDATE accounts SET cents = cents - 1 WHERE id = 2", database, transaction).ExecuteNonQuery();
                transaction.Commit();
                Trace.Assert(database.Run("SELECT sum(cents) FROM accounts") == "0");
                Thread.Sleep(200);
            }
        });
    }
}
