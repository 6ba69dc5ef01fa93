using RaftKv.Fixtures.Processes;
using RaftKv.Node.Startup;

namespace RaftKv.Torture.Soak;

/// <summary>A process of <c>raftkv etcd</c> with a memory limit.</summary>
internal sealed class SoakMember(string name, string directory) : IDisposable
{
    private readonly LoopbackMember _member = new(name, directory);
    private readonly StreamWriter _output = new(Path.Combine(directory, $"{name}.log")) { AutoFlush = true };
    private string? _cgroup;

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
    public int ProcessId => _member.Process.Id;

    /// <summary>The port for clients. The next one is for peers.</summary>
    public int Port => _member.ClientPort;

    public string PeerUrl => _member.PeerUrl;

    /// <summary>How the process has ended; <see langword="null"/> while it runs.</summary>
    public int? ExitCode => _member is { IsStarted: true, Process.HasExited: true } ? _member.Process.ExitCode : null;

    /// <summary>The CPU time of all its processes. One that has ended counts as far as it was read.</summary>
    public TimeSpan CpuTime => _member.CpuTime;

    /// <summary>Starts the process. If it runs, it is killed first.</summary>
    /// <param name="members">All members.</param>
    /// <param name="limit">Its memory.</param>
    /// <param name="joins">Whether it has been added to a running cluster.</param>
    public void Start(IEnumerable<SoakMember> members, MemoryLimit limit, bool joins = false)
    {
        _cgroup ??= limit.CreateGroup(name);
        string[] command =
        [
            .. _cgroup is null ? [] : (string[])["sh", "-c", "echo $$ > \"$0/cgroup.procs\" && exec \"$@\"", _cgroup],
            .. Program, "etcd", .. _member.EtcdFlags(members.Select(member => member._member), joins),
            "--quota-backend-bytes", $"{8L << 30}", .. Flags,
        ];
        var variables = Variables.ToDictionary();
        if (_cgroup is null && limit.GivesHeapOfContainer)
            variables["DOTNET_GCHeapHardLimit"] = $"{limit.HeapBytes:x}";
        else if (_cgroup is null)
            variables["DOTNET_GCTotalPhysicalMemory"] = $"{limit.Bytes:x}";
        _member.Start(command, variables, Write);
    }

    /// <summary>Whether the member serves clients.</summary>
    public async Task<bool> IsReadyAsync()
    {
        try
        {
            await _member.ReadPageAsync("/readyz");
            return true;
        }
        catch (HttpRequestException)
        {
            // It does not listen yet, or is not ready.
        }

        await Task.Delay(200);
        return false;
    }

    /// <summary>Measures what the member uses now.</summary>
    /// <exception cref="HttpRequestException">It does not answer.</exception>
    public async Task<Usage> MeasureAsync()
    {
        var metrics = await _member.ReadMetricsAsync();
        return new Usage(
            Sum("raftkv_live_heap_bytes"), Sum("raftkv_memory_bytes{"), _member.Process.PeakResidentBytes, DiskBytes(),
            Sum("process_open_fds"), Sum("etcd_mvcc_db_total_size_in_bytes"));

        long Sum(string metric) => (long)metrics.Where(each => each.Series.StartsWith(metric, StringComparison.Ordinal))
            .Sum(each => each.Value);
    }

    /// <summary>Reads the member's account of memory.</summary>
    /// <returns>The bytes of each use.</returns>
    /// <exception cref="HttpRequestException">It does not answer.</exception>
    public async Task<Dictionary<string, long>> ReadAccountAsync() => (await _member.ReadMetricsAsync())
        .Where(each => each.Series.StartsWith("raftkv_memory_bytes{", StringComparison.Ordinal))
        .ToDictionary(each => each.Series.Split('"')[1], each => (long)each.Value);

    /// <summary>Ends the process.</summary>
    public void Dispose()
    {
        _member.Dispose();
        if (_cgroup is not null)
            Directory.Delete(_cgroup);
        _output.Dispose();
    }

    /// <summary>A file that the member deletes meanwhile does not count.</summary>
    private long DiskBytes() => Directory.GetFiles(_member.DataDirectory)
        .Select(path => new FileInfo(path)).Sum(file => file.Exists ? file.Length : 0);

    private void Write(string line)
    {
        lock (_output)
            _output.WriteLine(line);
        Printed?.Invoke(line);
    }
}
