using System.Diagnostics;
using System.Globalization;
using RaftKv.Node.Startup;
using RaftKv.Torture.Processes;

namespace RaftKv.Torture.Soak;

/// <summary>A process of <c>raftkv etcd</c> with a memory limit.</summary>
internal sealed class SoakMember(string name, string directory) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly StreamWriter _output = new(Path.Combine(directory, $"{name}.log")) { AutoFlush = true };
    private Process? _process;
    private string? _cgroup;

    public string Name => name;

    /// <summary>The port for clients. The next one is for peers.</summary>
    public int Port { get; } = LoopbackPorts.First(2);

    public string PeerUrl => $"http://127.0.0.1:{Port + 1}";

    /// <summary>How the process has ended; <see langword="null"/> while it runs.</summary>
    public int? ExitCode => _process is { HasExited: true } ended ? ended.ExitCode : null;

    private string ClientUrl => $"http://127.0.0.1:{Port}";

    private string DataDirectory => Path.Combine(directory, name);

    /// <summary>Starts the process. If it runs, it is killed first.</summary>
    /// <param name="members">All members.</param>
    /// <param name="limit">Its memory.</param>
    /// <param name="joins">Whether it has been added to a running cluster.</param>
    public void Start(IEnumerable<SoakMember> members, MemoryLimit limit, bool joins = false)
    {
        Kill();
        _cgroup ??= limit.CreateGroup(name);
        string[] command =
        [
            .. _cgroup is null ? [] : (string[])["sh", "-c", "echo $$ > \"$0/cgroup.procs\" && exec \"$@\"", _cgroup],
            .. NodeProcess.Program, "etcd", "--name", name, "--data-dir", DataDirectory,
            "--listen-client-urls", ClientUrl, "--advertise-client-urls", ClientUrl,
            "--listen-peer-urls", PeerUrl, "--initial-advertise-peer-urls", PeerUrl,
            "--initial-cluster", string.Join(',', members.Select(member => $"{member.Name}={member.PeerUrl}")),
            "--quota-backend-bytes", $"{8L << 30}", "--initial-cluster-state", joins ? "existing" : "new",
        ];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        if (_cgroup is null)
            start.Environment["DOTNET_GCTotalPhysicalMemory"] = $"{limit.Bytes:x}";
        _process = Process.Start(start)!;
        _process.OutputDataReceived += Write;
        _process.ErrorDataReceived += Write;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Whether the member serves clients.</summary>
    public async Task<bool> IsReadyAsync()
    {
        try
        {
            using var response = await _http.GetAsync(new Uri($"{ClientUrl}/readyz"));
            if (response.IsSuccessStatusCode)
                return true;
        }
        catch (HttpRequestException)
        {
            // It does not listen yet.
        }

        await Task.Delay(200);
        return false;
    }

    /// <summary>Measures what the member uses now.</summary>
    /// <exception cref="HttpRequestException">It does not answer.</exception>
    public async Task<Usage> MeasureAsync()
    {
        var page = await _http.GetStringAsync(new Uri($"{ClientUrl}/metrics"));
        var metrics = page.Split('\n').Select(line => line.Split(' ')).Where(words => words.Length == 2).ToList();
        _process!.Refresh();
        return new Usage(
            Sum("raftkv_live_heap_bytes"), Sum("raftkv_memory_bytes{"), _process.PeakWorkingSet64, DiskBytes(),
            Sum("process_open_fds"), Sum("etcd_mvcc_db_total_size_in_bytes"));

        long Sum(string metric) => (long)metrics.Where(words => words[0].StartsWith(metric, StringComparison.Ordinal))
            .Sum(words => double.Parse(words[1], CultureInfo.InvariantCulture));
    }

    /// <summary>Ends the process.</summary>
    public void Dispose()
    {
        Kill();
        if (_cgroup is not null)
            Directory.Delete(_cgroup);
        _http.Dispose();
        _output.Dispose();
    }

    private void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    /// <summary>A file that the member deletes meanwhile does not count.</summary>
    private long DiskBytes() => Directory.GetFiles(DataDirectory)
        .Select(path => new FileInfo(path)).Sum(file => file.Exists ? file.Length : 0);

    private void Write(object sender, DataReceivedEventArgs line)
    {
        lock (_output)
            _output.WriteLine(line.Data);
    }
}
