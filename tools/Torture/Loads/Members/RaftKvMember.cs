using RaftKv.Fixtures.Processes;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>A process of <c>raftkv etcd</c>, with a probe for its heap and a monitor of its log.</summary>
internal sealed class RaftKvMember : LoadMember
{
    /// <summary>A member is at rest if it allocates less while it serves a put and a get.</summary>
    private const int RestingBytes = 256 * 1024;

    /// <summary>The connections of the members and of the bystanders, with their buffers.</summary>
    private const int IdleBytesOfClients = 8 << 20;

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

    public RaftKvMember(string name, string directory, IReadOnlyList<string> program)
        : base(new SoakMember(name, directory) { Program = program, Flags = TimeoutFlags, Variables = _variables })
    {
        Process.Printed += line =>
        {
            if (_alarms.Any(alarm => line.Contains(alarm, StringComparison.Ordinal)))
                _alarm ??= line;
        };
    }

    public override string? Fault => _alarm is { } line ? $"{Name} says '{line}'" : base.Fault;

    private HeapProbe Probe => _probe ?? throw new InvalidOperationException($"{Name} is not ready.");

    public override void Start(IEnumerable<LoadMember> members, MemoryLimit limit)
    {
        base.Start(members, limit);
        _probe?.Dispose();
        _probe = null;
        _alarm = null;
    }

    public override async Task WaitUntilReadyAsync()
    {
        await Eventually.HoldsAsync($"{Name} is ready", async () => Fault is not null || await Process.IsReadyAsync());
        if (Fault is { } fault)
            throw new IOException(fault);
        _probe ??= new HeapProbe(Process.ProcessId);
        if (!_probe.IsConnected)
            throw new IOException($"{Name} has not loaded the probe for its heap. A native program cannot.");
    }

    public override async Task<bool> RestsDuringAsync(Func<Task> action)
    {
        var before = Probe.Read().AllocatedBytes;
        await action();
        return Probe.Read().AllocatedBytes - before <= RestingBytes;
    }

    /// <summary>Compares the account with the heap after a full collection.</summary>
    public override async Task<(string Figures, string? Fault)> CheckMemoryAsync()
    {
        Probe.Collect();
        var usage = await Process.MeasureAsync();
        var uses = (await Process.ReadAccountAsync()).Where(use => use.Value >> 20 > 0);
        var listed = string.Join(", ", uses.Select(use => $"{use.Key} {use.Value >> 20}"));
        var figures = $"heap {usage.HeapBytes >> 20} MiB, account {usage.AccountedBytes >> 20} MiB ({listed})";
        return (figures, await IsAccountTrueAsync(usage) ? null : $"the account of {Name} misses its heap");
    }

    public override async Task<bool> HasFreedClientsAsync()
    {
        var account = await Process.ReadAccountAsync();
        return account.Where(use => !_storedUses.Contains(use.Key)).Sum(use => use.Value) <= IdleBytesOfClients;
    }

    public override async Task<long> ReadBytesOfKeysAsync() => (await Process.ReadAccountAsync())["keys"];

    public override void Dispose()
    {
        base.Dispose();
        _probe?.Dispose();
    }

    /// <summary>Whether the account is as true as the soak demands, apart from the bytes that answers share.</summary>
    private async Task<bool> IsAccountTrueAsync(Usage usage)
    {
        if (usage.IsAccountTrue || usage.AccountedBytes < usage.HeapBytes)
            return usage.IsAccountTrue;
        var account = await Process.ReadAccountAsync();
        var unsharedBytes = account.Where(use => !_sharingUses.Contains(use.Key)).Sum(use => use.Value);
        return (usage with { AccountedBytes = Math.Max(unsharedBytes, usage.HeapBytes) }).IsAccountTrue;
    }
}
