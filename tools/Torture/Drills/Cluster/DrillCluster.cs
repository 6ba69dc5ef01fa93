using System.Net.Security;
using System.Runtime.InteropServices;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Drills;

/// <summary>Three members of one program, with etcd's flags and with what the drill's fault needs.</summary>
internal sealed class DrillCluster : IDisposable
{
    private readonly Drill _drill;
    private readonly string _directory;
    private readonly PeerLinks? _links;
    private readonly LoopDisk? _disk;
    private readonly DrillCertificates? _certificates;

    public DrillCluster(Drill drill, DrillProgram program, string directory)
    {
        _drill = drill;
        _directory = directory;
        Program = program;
        _disk = drill.Needs == Equipment.Disk ? new LoopDisk(Path.Combine(directory, "disk")) : null;
        _certificates = drill.Needs == Equipment.Certificates ? new DrillCertificates(directory) : null;
        var scheme = _certificates is null ? "http" : "https";
        Members =
        [
            new("n1", _disk?.Path ?? directory) { ClientScheme = scheme },
            new("n2", directory) { ClientScheme = scheme },
            new("n3", directory) { ClientScheme = scheme },
        ];
        _links = drill.Needs == Equipment.Links ? new PeerLinks(Members) : null;
    }

    public DrillProgram Program { get; }

    public IReadOnlyList<LoopbackMember> Members { get; }

    /// <summary>The member that meets the fault, and at which the clients begin.</summary>
    public LoopbackMember Victim => Members[0];

    /// <summary>The member through which the drill itself reads and writes.</summary>
    public LoopbackMember Witness => Members[1];

    public PeerLinks Links => _links ?? throw Lacks(Equipment.Links);

    public LoopDisk Disk => _disk ?? throw Lacks(Equipment.Disk);

    public DrillCertificates Certificates => _certificates ?? throw Lacks(Equipment.Certificates);

    /// <summary>The options for a client in this process; <see langword="null"/> without TLS.</summary>
    public SslClientAuthenticationOptions? Tls => _certificates?.ForObserver();

    private KeyValuePair<string, string> HeapLimit => new("DOTNET_GCHeapHardLimit", $"{_drill.HeapMegabytes << 20:x}");

    public async Task StartAsync()
    {
        if (_disk is not null)
            await _disk.WaitUntilMountedAsync();
        foreach (var member in Members)
            Start(member);
    }

    public void Start(LoopbackMember member)
    {
        var timeoutMs = (int)_drill.ElectionTimeout.TotalMilliseconds;
        var log = Path.Combine(_directory, $"{member.Name}.log");
        member.Start(
            [
                .. Program.Server, .. member.EtcdFlags(Members), .. _certificates?.MemberFlags ?? [],
                "--election-timeout", $"{timeoutMs}", "--heartbeat-interval", $"{Math.Min(100, timeoutMs / 5)}",
            ],
            _drill.HeapMegabytes > 0 ? [.. DrillRun.Variables, HeapLimit] : DrillRun.Variables,
            line => File.AppendAllLines(log, [line]));
    }

    /// <summary>Stops a member in good order.</summary>
    public static Task StopAsync(LoopbackMember member, CancellationToken end)
    {
        member.Process.Signal(PosixSignal.SIGTERM);
        return member.Process.WaitForExitAsync().WaitAsync(end);
    }

    /// <summary>The command of an <c>etcdctl</c> that knows some ports.</summary>
    public string[] Etcdctl(IEnumerable<int> ports, params string[] arguments) =>
    [
        "etcdctl", "--endpoints", string.Join(',', ports.Select(port => $"{Victim.ClientScheme}://127.0.0.1:{port}")),
        .. _certificates?.EtcdctlFlags ?? [], .. arguments,
    ];

    public void Dispose()
    {
        _disk?.Dispose();
        foreach (var member in Members)
            member.Dispose();
        _links?.Dispose();
        _certificates?.Dispose();
    }

    private InvalidOperationException Lacks(Equipment part) => new($"{_drill.Name} has not asked for {part}.");
}
