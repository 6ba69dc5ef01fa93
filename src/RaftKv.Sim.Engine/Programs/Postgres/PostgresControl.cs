using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace RaftKv.Sim.Programs;

/// <summary>A worker's control over a <see cref="PostgresServer"/> for one seed: its clocks, locks and log.</summary>
internal sealed class PostgresControl : IDisposable
{
    private const int Version3 = 3 << 16;

    /// <summary>The real time that one statement may take.</summary>
    private const int LimitSeconds = 30;

    private readonly string _socket;
    private readonly SafeFileHandle _log;
    private readonly SafeFileHandle _clocks;
    private Backend? _admin;

    /// <param name="folder">See <see cref="PostgresServer.Folder"/>.</param>
    public PostgresControl(string folder)
    {
        _socket = Path.Combine(folder, ".s.PGSQL.5432");
        _log = File.OpenHandle(Path.Combine(folder, "log"));
        _clocks = Fence.Outside(
            () => File.OpenHandle(Path.Combine(folder, "data", "simulated_clocks"), FileMode.Open, FileAccess.Write));
    }

    /// <summary>Opens a session. Its user and its database are created if they do not exist.</summary>
    /// <returns>The connection. Its answer is the server's greeting or refusal.</returns>
    public (Backend Backend, List<byte[]> Answer) Open(int version, IReadOnlyDictionary<string, string> parameters)
    {
        var user = parameters.GetValueOrDefault("user", "");
        for (var attempt = 1; ; attempt++)
        {
            var backend = new Backend(_socket);
            var answer = Ask(backend, Wire.Startup(version, parameters));
            var remedy = answer.Select(message => Wire.Field(message, 'C')).LastOrDefault() switch
            {
                "28000" => $"CREATE ROLE {Quote(user)} LOGIN CREATEDB CREATEROLE IN ROLE postgres",
                "3D000" => $"CREATE DATABASE {Quote(parameters.GetValueOrDefault("database", user))} OWNER postgres",
                _ => null,
            };
            if (remedy is null || attempt == 3)
                return (backend, answer);
            backend.Dispose();
            _ = Rows(remedy);
        }
    }

    /// <summary>Sets the times that functions.sql reads for one process. The superuser reads those of 0.</summary>
    public void SetClocks(int pid, params ReadOnlySpan<DateTimeOffset> times)
    {
        var text = new StringBuilder();
        foreach (var time in times)
            text.Append(CultureInfo.InvariantCulture, $"{time.UtcDateTime:yyyy-MM-dd HH:mm:ss.ffffff}+00");
        RandomAccess.Write(_clocks, Encoding.ASCII.GetBytes($"{text}"), (long)pid * text.Length);
    }

    /// <summary>
    /// Lets a process run until it has answered, or waits for a lock. A waiting process is stopped. Otherwise all that
    /// wait for one transaction would wake together and race in real time.
    /// </summary>
    /// <param name="backend">The process.</param>
    /// <param name="isStopped">Whether it was stopped before.</param>
    /// <returns>Whether it has answered.</returns>
    /// <exception cref="UnsupportedProgramException">It does neither for a long time.</exception>
    public bool Run(Backend backend, bool isStopped = false)
    {
        var (logStart, start) = (RandomAccess.GetLength(_log), Environment.TickCount64);
        if (isStopped)
            backend.Send(Backend.Signal.Continue);
        for (var polls = 0; !backend.Pump(polls < 100 ? 1 : 20); polls++)
        {
            var news = new byte[RandomAccess.GetLength(_log) - logStart];
            RandomAccess.Read(_log, news, logStart);
            if (Wire.Text(news).Contains($"process {backend.Pid} still waiting for", StringComparison.Ordinal))
            {
                backend.Send(Backend.Signal.Stop);
                return false;
            }

            if (Environment.TickCount64 - start > LimitSeconds * 1000)
                throw TooLong();
        }

        return true;
    }

    /// <summary>Returns the answer to a request that waits for no lock.</summary>
    public List<byte[]> Ask(Backend backend, byte[] request, bool isStep = false)
    {
        backend.Send(request, isStep);
        return Run(backend) ? backend.TakeAnswer() : throw new UnsupportedProgramException(
            "A new session of PostgreSQL waits for a lock, which the simulator does not support. Change or drop a "
            + "database before other programs connect to it.");
    }

    /// <summary>Returns those of some stopped processes that have been granted their lock.</summary>
    public HashSet<int> Unblocked(IEnumerable<int> pids) =>
        Pids($"SELECT pid FROM unnest(ARRAY[{string.Join(',', pids)}]) pid WHERE pg_blocking_pids(pid) = '{{}}'");

    /// <summary>Returns the processes that keep one from getting its lock.</summary>
    public HashSet<int> BlockersOf(int pid) => Pids($"SELECT unnest(pg_blocking_pids({pid}))");

    /// <summary>Returns the type, the mode and the table of the lock for which a process waits.</summary>
    public string AwaitedLockOf(int pid) => string.Concat(
        Rows($"SELECT concat_ws(' ', locktype, mode, relation) FROM pg_locks WHERE pid = {pid} AND NOT granted"));

    public void Dispose()
    {
        _admin?.Dispose();
        _log.Dispose();
        _clocks.Dispose();
    }

    private static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private static UnsupportedProgramException TooLong() => new(
        $"A statement has kept PostgreSQL busy for {LimitSeconds} real seconds. Simulated time stands still during a "
        + "statement, which may wait only for locks. It cannot wait for the clock or for a DEFERRABLE snapshot.");

    private HashSet<int> Pids(string sql) => [.. Rows(sql).Select(pid => int.Parse(pid, CultureInfo.InvariantCulture))];

    /// <summary>Runs a statement as the superuser, and returns the values of its only column.</summary>
    private IEnumerable<string> Rows(string sql)
    {
        _admin ??= Open(
            Version3, new Dictionary<string, string> { ["user"] = "simulator_admin", ["database"] = "postgres" })
            .Backend;
        var answer = Ask(_admin, Wire.Query(sql));
        return _admin.HasEnded
            ? throw new IOException("PostgreSQL has closed the simulator's own connection.")
            : Wire.FirstColumn(answer);
    }
}
