using System.Globalization;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>A process of real etcd on Linux. It has no limit, so this class watches its memory.</summary>
/// <param name="name">The member's name.</param>
/// <param name="directory">Receives its data and its log.</param>
/// <param name="containerBytes">The memory of the container.</param>
internal sealed class EtcdMember(string name, string directory, long containerBytes)
    : LoadMember(new SoakMember(name, directory) { Program = _program, Flags = _flags })
{
    /// <summary>The memory that RaftKv counts for one of the keys that fill a store.</summary>
    private const int BytesPerKey = 1_172;

    /// <summary>The next word of the command is <c>etcd</c>.</summary>
    private static readonly string[] _program = ["env"];

    /// <summary>After a restart, the log of earlier loads must not be in the memory.</summary>
    private static readonly string[] _flags = [.. TimeoutFlags, "--snapshot-count", "100"];

    /// <summary>Linux counts the CPU time of a process in such steps.</summary>
    private static readonly TimeSpan _restingCpuTime = TimeSpan.FromMilliseconds(10);

    private bool _isWatched;

    /// <summary>Why etcd cannot run here; <see langword="null"/> if it can.</summary>
    public static string? Missing { get; } =
        !OperatingSystem.IsLinux() ? "the control needs Linux"
        : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, "etcd"))) ? null
        : "etcd is not installed";

    /// <summary>The most anonymous memory since <see cref="WatchMemory"/>. A container can drop mapped files.</summary>
    public long PeakBytes { get; private set; }

    public bool ExceedsContainer => PeakBytes > containerBytes;

    /// <summary>A load may take etcd to gigabytes, so it ends as soon as the container would be full.</summary>
    public override string? Fault
    {
        get
        {
            if (base.Fault is { } fault)
                return fault;
            if (_isWatched)
                PeakBytes = Math.Max(PeakBytes, ReadAnonymousBytes());
            return ExceedsContainer ? $"{Name} needs more memory than the container has" : null;
        }
    }

    /// <summary>Watches the memory until the next start.</summary>
    public void WatchMemory() => _isWatched = true;

    public override void Start(IEnumerable<LoadMember> members, MemoryLimit limit)
    {
        // A cgroup would kill the process, and leave no figure.
        base.Start(members, limit with { Cgroup = null });
        _isWatched = false;
        PeakBytes = 0;
    }

    public override Task WaitUntilReadyAsync() => Eventually.HoldsAsync($"{Name} is ready", async () =>
    {
        if (Fault is { } fault)
            throw new IOException(fault);
        try
        {
            await CountKeysAsync().WaitAsync(TimeSpan.FromSeconds(1));
            return true;
        }
        catch (Exception failure) when (LoadTrial.IsFailureOfMember(failure))
        {
            return false;
        }
    });

    public async Task<string> ReadVersionAsync() => (await ReadStatusAsync()).Version;

    public override async Task<bool> RestsDuringAsync(Func<Task> action)
    {
        var before = Process.CpuTime;
        await action();
        return Process.CpuTime - before <= _restingCpuTime;
    }

    public override Task<(string Figures, string? Fault)> CheckMemoryAsync() =>
        Task.FromResult(($"{ReadAnonymousBytes() >> 20} MiB at rest", Fault));

    /// <summary>etcd keeps no account.</summary>
    public override Task<bool> HasFreedClientsAsync() => Task.FromResult(true);

    public override async Task<long> ReadBytesOfKeysAsync() => BytesPerKey * await CountKeysAsync();

    private async Task<long> CountKeysAsync()
    {
        var count = LoadStore.Below(LoadCluster.FillName);
        count.CountOnly = true;
        return (await Client.CallAsync("/etcdserverpb.KV/Range", count, RangeResponse.Parser)).Count;
    }

    /// <summary>Reads a line such as <c>RssAnon:  1234 kB</c>. A process that is ending has none.</summary>
    private long ReadAnonymousBytes() => File.ReadLines($"/proc/{Process.ProcessId}/status")
        .Where(line => line.StartsWith("RssAnon:", StringComparison.Ordinal))
        .Sum(line => 1024 * long.Parse(line.Split(':')[1].Replace("kB", ""), CultureInfo.InvariantCulture));
}
