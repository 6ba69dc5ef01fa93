using RaftKv.Etcd.Protocol;
using RaftKv.Torture.Processes;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>A member's process under loads, with a probe for its heap and a monitor of its log.</summary>
internal sealed class LoadMember : IDisposable
{
    /// <summary>A busy machine must not look like a member that hangs. A call now waits 15 s for the cluster.</summary>
    private static readonly string[] _flags = ["--election-timeout", "5000", "--heartbeat-interval", "250"];

    /// <summary>The heap is exhausted, its last defence holds back all writes, or a method has a bug.</summary>
    private static readonly string[] _alarms = ["out of memory", "the live heap takes", "Exception"];

    /// <summary>The uses of memory that stay when all clients have left.</summary>
    private static readonly string[] _storedUses = ["keys", "history", "values", "log", "snapshots", "users"];

    /// <summary>The uses that count a value for each answer, although the answers share its bytes.</summary>
    private static readonly string[] _sharingUses = ["answers", "events"];

    /// <summary>Profiling and compiling again would take a good part of a short run.</summary>
    private static readonly Dictionary<string, string> _variables = new(HeapProbe.Variables)
    {
        ["DOTNET_TieredPGO"] = "0",
    };

    private HeapProbe? _probe;
    private volatile string? _alarm;

    public LoadMember(string name, string directory, IReadOnlyList<string> program)
    {
        Process = new SoakMember(name, directory)
        {
            Program = program,
            Flags = _flags,
            Variables = _variables,
        };
        Process.Printed += line =>
        {
            if (_alarms.Any(alarm => line.Contains(alarm, StringComparison.Ordinal)))
                _alarm ??= line;
        };
        Client = new GrpcClient($"127.0.0.1:{Process.Port}");
    }

    public SoakMember Process { get; }

    public string Name => Process.Name;

    /// <summary>A connection that no load shares.</summary>
    public GrpcClient Client { get; }

    public HeapProbe Probe => _probe ?? throw new InvalidOperationException($"{Name} is not ready.");

    /// <summary>What has gone wrong in the process; <see langword="null"/> if nothing has.</summary>
    public string? Fault => _alarm is { } line ? $"{Name} says '{line}'"
        : Process.ExitCode is { } code ? $"{Name} has ended with code {code}"
        : null;

    /// <summary>Starts the process. If it runs, it is killed first.</summary>
    public void Start(IEnumerable<LoadMember> members, MemoryLimit limit)
    {
        Process.Start(members.Select(member => member.Process), limit);
        _probe?.Dispose();
        _probe = null;
        _alarm = null;
    }

    public async Task WaitUntilReadyAsync()
    {
        await Eventually.HoldsAsync($"{Name} is ready", async () => Fault is not null || await Process.IsReadyAsync());
        if (Fault is { } fault)
            throw new IOException(fault);
        _probe ??= new HeapProbe(Process.ProcessId);
        if (!_probe.IsConnected)
            throw new IOException($"{Name} has not loaded the probe for its heap. A native program cannot.");
    }

    public async Task<bool> LeadsAsync((string Name, string Value)[] login)
    {
        var status = await Client.CallAsync(
            "/etcdserverpb.Maintenance/Status", new StatusRequest(), StatusResponse.Parser, login);
        return status.Leader == status.Header.MemberId;
    }

    /// <summary>Measures the account, and the heap after a full collection.</summary>
    public Task<Usage> MeasureAsync()
    {
        Probe.Collect();
        return Process.MeasureAsync();
    }

    /// <summary>Whether the account is as true as the soak demands, apart from the bytes that answers share.</summary>
    public async Task<bool> IsAccountTrueAsync(Usage usage)
    {
        if (usage.IsAccountTrue || usage.AccountedBytes < usage.HeapBytes)
            return usage.IsAccountTrue;
        var account = await Process.ReadAccountAsync();
        var unsharedBytes = account.Where(use => !_sharingUses.Contains(use.Key)).Sum(use => use.Value);
        return (usage with { AccountedBytes = Math.Max(unsharedBytes, usage.HeapBytes) }).IsAccountTrue;
    }

    /// <summary>The memory that the account has for clients.</summary>
    public async Task<long> ReadBytesOfClientsAsync() =>
        (await Process.ReadAccountAsync()).Where(use => !_storedUses.Contains(use.Key)).Sum(use => use.Value);

    public void Dispose()
    {
        Client.Dispose();
        Process.Dispose();
        _probe?.Dispose();
    }
}
