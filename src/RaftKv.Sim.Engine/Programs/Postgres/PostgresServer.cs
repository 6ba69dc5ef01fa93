using System.ComponentModel;
using System.Diagnostics;

namespace RaftKv.Sim.Programs;

/// <summary>
/// A private PostgreSQL server in a temporary folder, with only a Unix socket. The parent of a worker owns it.
/// </summary>
/// <remarks>
/// Each seed gets a newly started server with the same files. So the numbers of tables and transactions repeat, too.
/// </remarks>
internal sealed class PostgresServer : IDisposable
{
    public const string HowToInstall = "PostgreSQL is not installed: initdb and postgres are neither on the PATH nor "
        + "in /usr/lib/postgresql. On Debian and Ubuntu, run: apt-get install postgresql";

    /// <summary>The path of a Unix socket has at most 107 bytes.</summary>
    private const int LongestTempPath = 60;

    private readonly Process _supervisor;
    private string? _failure;

    /// <param name="database">The name of a database that exists from the start.</param>
    /// <exception cref="UnsupportedProgramException">PostgreSQL is missing, or cannot start.</exception>
    public PostgresServer(string database)
    {
        var fidelity = Resource("fidelity.sql")
            .Replace("{extensions}", SqlRewriter.Extensions, StringComparison.Ordinal);
        var temp = Path.GetTempPath().TrimEnd('/');
        var isUsable = temp.Length is > 0 and <= LongestTempPath && temp[0] == '/'
            && temp.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '/' or '.' or '-' or '_');
        string[] command =
        [
            // In a session of its own, it survives a signal to our process group, and can clean up.
            .. SearchPath.Select(folder => Path.Combine(folder, "setsid")).Where(File.Exists).Take(1),
            "/bin/sh", "-c", Resource("supervisor.sh"), "postgres-supervisor",
            Programs ?? throw new UnsupportedProgramException(HowToInstall), isUsable ? temp : "/tmp", database,
            Resource("functions.sql") + fidelity,
        ];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = "/",
            // PostgreSQL refuses to run as root. The user postgres could reach the machine's own databases.
            UserName = Environment.IsPrivilegedProcess ? "nobody" : "",
        };
        // Variables such as PGDATA and PGPORT belong to other servers.
        start.Environment.Clear();
        start.Environment["PATH"] = string.Join(':', SearchPath.Append("/usr/bin").Append("/bin"));
        try
        {
            _supervisor = Process.Start(start)!;
        }
        catch (Win32Exception problem)
        {
            throw new UnsupportedProgramException($"PostgreSQL did not start: {problem.Message}");
        }

        Folder = _supervisor.StandardOutput.ReadLine() ?? throw new UnsupportedProgramException(Failure());
    }

    /// <summary>The folder with PostgreSQL's programs; null if there is none.</summary>
    public static string? Programs => SearchPath.Concat(DebianFolders).FirstOrDefault(
        folder => File.Exists(Path.Combine(folder, "initdb")) && File.Exists(Path.Combine(folder, "postgres")));

    /// <summary>The folder with the server's socket, log and data.</summary>
    public string Folder { get; }

    private static IEnumerable<string> SearchPath =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Where(Path.IsPathRooted);

    private static IEnumerable<string> DebianFolders => !Directory.Exists("/usr/lib/postgresql")
        ? []
        : Directory.GetDirectories("/usr/lib/postgresql")
            .OrderByDescending(folder => int.TryParse(Path.GetFileName(folder), out var version) ? version : 0)
            .Select(folder => Path.Combine(folder, "bin"));

    /// <summary>Returns the command with which a user can read a database of this server.</summary>
    public string PsqlCommand(string database) => $"psql 'host={Folder} port=5432 user=simulator_admin "
        + $"dbname={database} options=--default_transaction_read_only=on'";

    /// <summary>Starts the server again with empty databases, and waits until it is ready.</summary>
    /// <returns>Why it has not started; null if it has.</returns>
    public string? Reset()
    {
        try
        {
            _supervisor.StandardInput.BaseStream.Write("\n"u8);
        }
        catch (IOException)
        {
            // The supervisor has ended, and has written why.
        }

        return _supervisor.StandardOutput.ReadLine() is null ? Failure() : null;
    }

    /// <summary>Stops the server, and waits until its folder is deleted.</summary>
    public void Dispose()
    {
        _supervisor.StandardInput.BaseStream.Dispose();
        _supervisor.WaitForExit();
        _supervisor.Dispose();
    }

    private static string Resource(string name)
    {
        using var reader = new StreamReader(
            typeof(PostgresServer).Assembly.GetManifestResourceStream($"RaftKv.Sim.Postgres.{name}")!);
        return reader.ReadToEnd().ReplaceLineEndings("\n");
    }

    private string Failure() => _failure ??=
        $"PostgreSQL in {Programs} did not start. The simulator needs version 14 or later"
        + (Environment.IsPrivilegedProcess ? ", which the user nobody may run" : "")
        + $". {_supervisor.StandardError.ReadToEnd().Trim()}";
}
