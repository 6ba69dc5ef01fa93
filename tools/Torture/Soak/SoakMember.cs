using System.ComponentModel;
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
    private TimeSpan _earlierCpuTime;
    private TimeSpan _cpuTime;

    /// <summary>Raised for each line that the member prints, on any thread.</summary>
    public event Action<string>? Printed;

    public string Name => name;

    /// <summary>The command that starts the program.</summary>
    public IReadOnlyList<string> Program { get; init; } = NodeProcess.Program;

    /// <summary>Further flags of <c>raftkv etcd</c>.</summary>
    public IReadOnlyList<string> Flags { get; init; } = [];

    /// <summary>Further environment variables.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    /// <summary>The id of the present process.</summary>
    public int ProcessId => _process!.Id;

    /// <summary>The port for clients. The next one is for peers.</summary>
    public int Port { get; } = LoopbackPorts.First(2);

    public string PeerUrl => $"http://127.0.0.1:{Port + 1}";

    /// <summary>How the process has ended; <see langword="null"/> while it runs.</summary>
    public int? ExitCode => _process is { HasExited: true } ended ? ended.ExitCode : null;

    /// <summary>The CPU time of all its processes. One that has ended counts as far as it was read.</summary>
    public TimeSpan CpuTime
    {
        get
        {
            try
            {
                _process?.Refresh();
                _cpuTime = _process?.TotalProcessorTime ?? default;
            }
            catch (Exception failure) when (failure is InvalidOperationException or Win32Exception)
            {
                // The process has ended.
            }

            return _earlierCpuTime + _cpuTime;
        }
    }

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
            .. Program, "etcd", "--name", name, "--data-dir", DataDirectory,
            "--listen-client-urls", ClientUrl, "--advertise-client-urls", ClientUrl,
            "--listen-peer-urls", PeerUrl, "--initial-advertise-peer-urls", PeerUrl,
            "--initial-cluster", string.Join(',', members.Select(member => $"{member.Name}={member.PeerUrl}")),
            "--quota-backend-bytes", $"{8L << 30}", "--initial-cluster-state", joins ? "existing" : "new",
            .. Flags,
        ];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (variable, value) in Variables)
            start.Environment[variable] = value;
        if (_cgroup is null && limit.GivesHeapOfContainer)
            start.Environment["DOTNET_GCHeapHardLimit"] = $"{limit.HeapBytes:x}";
        else if (_cgroup is null)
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
        var metrics = await ReadMetricsAsync();
        _process!.Refresh();
        return new Usage(
            Sum("raftkv_live_heap_bytes"), Sum("raftkv_memory_bytes{"), _process.PeakWorkingSet64, DiskBytes(),
            Sum("process_open_fds"), Sum("etcd_mvcc_db_total_size_in_bytes"));

        long Sum(string metric) => (long)metrics.Where(each => each.Series.StartsWith(metric, StringComparison.Ordinal))
            .Sum(each => each.Value);
    }

    /// <summary>Reads the member's account of memory.</summary>
    /// <returns>The bytes of each use.</returns>
    /// <exception cref="HttpRequestException">It does not answer.</exception>
    public async Task<Dictionary<string, long>> ReadAccountAsync() => (await ReadMetricsAsync())
        .Where(each => each.Series.StartsWith("raftkv_memory_bytes{", StringComparison.Ordinal))
        .ToDictionary(each => each.Series.Split('"')[1], each => (long)each.Value);

    /// <summary>Ends the process.</summary>
    public void Dispose()
    {
        Kill();
        if (_cgroup is not null)
            Directory.Delete(_cgroup);
        _http.Dispose();
        _output.Dispose();
    }

    private async Task<List<(string Series, double Value)>> ReadMetricsAsync()
    {
        var page = await _http.GetStringAsync(new Uri($"{ClientUrl}/metrics"));
        var samples = page.Split('\n').Select(line => line.Split(' ')).Where(words => words.Length == 2);
        return [.. samples.Select(words => (words[0], double.Parse(words[1], CultureInfo.InvariantCulture)))];
    }

    private void Kill()
    {
        _earlierCpuTime = CpuTime;
        _cpuTime = default;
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
        if (line.Data is { } text)
            Printed?.Invoke(text);
    }
}
