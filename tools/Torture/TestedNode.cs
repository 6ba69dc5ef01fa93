using System.Diagnostics;
using System.Text.Json;
using RaftKv.Fixtures.Processes;
using RaftKv.Node.Startup;

namespace RaftKv.Torture;

/// <summary>A node in a process of its own, which is killed, paused and started again.</summary>
internal sealed class TestedNode : IDisposable
{
    private readonly string _configFile;
    private readonly bool _joins;
    private readonly EventLog _log;
    private readonly StreamWriter _output;
    private IReadOnlyList<string> _program;
    private NodeProcess? _process;
    private Task _ended = Task.CompletedTask;
    private bool _isOver;

    /// <param name="directory">For its options and its log.</param>
    /// <param name="options">Its options.</param>
    /// <param name="joins">Whether it joins a cluster that exists.</param>
    /// <param name="olderBuild">
    /// The folder of the build that it runs until <see cref="Install"/>; <see langword="null"/>: it runs today's.
    /// </param>
    /// <param name="log">Receives the events.</param>
    public TestedNode(string directory, NodeOptions options, bool joins, string? olderBuild, EventLog log)
    {
        (Id, Address, _joins, _log) = (options.Id, options.Members[$"{options.Id}"], joins, log);
        _program = ProgramOf(olderBuild);
        _configFile = Path.Combine(directory, $"node{Id}.json");
        _output = new StreamWriter(Path.Combine(directory, $"node{Id}.log")) { AutoFlush = true };
        // An older build refuses options that it does not know. So the file has only those that this tool sets.
        var file = JsonSerializer.SerializeToNode(new
        {
            options.Id,
            options.Members,
            options.DataDirectory,
            options.ElectionTimeoutMs,
            options.HeartbeatIntervalMs,
            options.SegmentBytes,
            options.SnapshotEveryEntries,
        })!;
        if ((EtcdPort = options.EtcdPort) > 0)
            file[nameof(options.EtcdPort)] = EtcdPort;
        if (options.LeaseReads)
            file[nameof(options.LeaseReads)] = true;
        File.WriteAllText(_configFile, file.ToJsonString());
        if (DiskFaultLibrary.Missing is null)
            Disk = new DiskFaultLibrary(options.DataDirectory);
    }

    /// <summary>Its id.</summary>
    public int Id { get; }

    /// <summary>Where it listens.</summary>
    public string Address { get; }

    /// <summary>The port of its etcd API; 0: it has none.</summary>
    public int EtcdPort { get; }

    /// <summary>The injected disk errors; <see langword="null"/> where none can be injected.</summary>
    public DiskFaultLibrary? Disk { get; }

    /// <summary>Whether a fault is under way that this node has to itself.</summary>
    public bool IsTaken { get; set; }

    /// <summary>Whether it may end by itself, as it must when its disk fails.</summary>
    public bool MayEnd { get; set; }

    /// <summary>Whether its process runs.</summary>
    public bool IsRunning => !_ended.IsCompleted;

    /// <summary>Whether it runs the older build.</summary>
    public bool IsOld => _program != NodeProcess.Program;

    /// <summary>The memory that its process has in use, in bytes.</summary>
    public long MemoryBytes
    {
        get
        {
            using var process = _process is { } running && IsRunning ? Process.GetProcessById(running.Id) : null;
            return process?.WorkingSet64 ?? 0;
        }
    }

    /// <summary>Makes the data directory of a founder.</summary>
    /// <param name="backup">What the cluster begins with; <see langword="null"/>: nothing.</param>
    /// <exception cref="IOException">The command fails.</exception>
    public async Task InitAsync(string? backup)
    {
        string[] command = backup is null ? ["init"] : ["snapshot", "restore", backup];
        var result = await Process.RunAndCaptureTextAsync(
            _program[0], [.. _program.Skip(1), .. command, "--config", _configFile]);
        Write(result.StandardOutput + result.StandardError);
        if (result.ExitStatus.ExitCode is not 0 and var code)
            throw new IOException($"{string.Join(' ', command)} of n{Id} ended with exit code {code}.");
    }

    /// <summary>Lets it run another build from its next start on.</summary>
    /// <param name="olderBuild">The folder of that build; <see langword="null"/>: today's.</param>
    public void Install(string? olderBuild) => _program = ProgramOf(olderBuild);

    /// <summary>Starts it, unless it runs or the test is over.</summary>
    public void Start()
    {
        if (IsRunning || _isOver)
            return;
        _process?.Dispose();
        MayEnd = false;
        _process = NodeProcess.Start(_configFile, Write, _joins, Disk?.Variables, _program);
        _ended = WatchAsync(_process);
    }

    /// <summary>Ends it as kill -9 does.</summary>
    public async Task KillAsync()
    {
        MayEnd = true;
        if (IsRunning)
            await _process!.KillAsync();
        await _ended;
    }

    /// <summary>Stops it in good order.</summary>
    public async Task StopAsync()
    {
        MayEnd = true;
        if (IsRunning)
            _process!.RequestStop();
        await _ended;
    }

    /// <summary>Pauses it. A shell lets it go on, so that no paused process stays if this program dies.</summary>
    public async Task PauseAsync(TimeSpan time)
    {
        const string Script = "kill -STOP $0; sleep $1; kill -CONT $0";
        var seconds = FormattableString.Invariant($"{time.TotalSeconds:f2}");
        using var shell = Process.Start("sh", ["-c", Script, $"{_process!.Id}", seconds]);
        await shell.WaitForExitAsync();
    }

    /// <summary>Waits until it has ended by itself.</summary>
    /// <returns>Whether it did in time.</returns>
    public async Task<bool> EndsAsync(TimeSpan time) => await Task.WhenAny(_ended, Task.Delay(time)) == _ended;

    public void Dispose()
    {
        if (_isOver)
            return;
        MayEnd = _isOver = true;
        _process?.Dispose();
        Disk?.Dispose();
        lock (_output)
            _output.Dispose();
    }

    private static IReadOnlyList<string> ProgramOf(string? olderBuild) =>
        olderBuild is null ? NodeProcess.Program : ["dotnet", Path.Combine(olderBuild, "RaftKv.Node.dll")];

    private async Task WatchAsync(NodeProcess process)
    {
        var end = await process.WaitAsync();
        if (!MayEnd)
            _log.Fail($"n{Id}", $"{end} although nothing was done to it");
    }

    private void Write(string line)
    {
        lock (_output)
        {
            if (!_isOver)
                _output.WriteLine(line);
        }
    }
}
