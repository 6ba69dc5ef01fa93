using System.Globalization;

namespace RaftKv.Fixtures.Processes;

/// <summary>A member of RaftKv or of etcd on this machine: its ports, its flags and its process.</summary>
/// <param name="name">Its name for etcd's flags.</param>
/// <param name="directory">The parent of its data directory.</param>
internal sealed class LoopbackMember(string name, string directory) : IDisposable
{
    private static readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private ChildProcess? _process;
    private TimeSpan _earlierCpuTime;

    public string Name => name;

    public string DataDirectory { get; } = Path.Combine(directory, name);

    /// <summary>The port of the etcd API, which also has the metrics and the health checks.</summary>
    public int ClientPort { get; } = LoopbackPorts.First(2);

    /// <summary>The port at which the member listens for other members and for Clerks.</summary>
    public int PeerPort => ClientPort + 1;

    /// <summary>The port of a proxy, which the other members dial instead of <see cref="PeerPort"/>.</summary>
    public int? ProxyPort { get; set; }

    public string ClientAddress => $"127.0.0.1:{ClientPort}";

    /// <summary>With <c>https</c>, the caller adds the flags of the certificates.</summary>
    public string ClientScheme { get; init; } = "http";

    public string ClientUrl => $"{ClientScheme}://{ClientAddress}";

    public string PeerAddress => $"127.0.0.1:{ProxyPort ?? PeerPort}";

    public string PeerUrl => $"http://{PeerAddress}";

    /// <summary>Whether the member was started and not killed. Its process may have ended by itself.</summary>
    public bool IsStarted => _process is not null;

    public ChildProcess Process => _process ?? throw new InvalidOperationException($"{name} is not started.");

    /// <summary>The CPU time of all processes that the member has had.</summary>
    public TimeSpan CpuTime => _earlierCpuTime + (_process?.CpuTime ?? TimeSpan.Zero);

    /// <summary>The flags for <c>etcd</c> and <c>raftkv etcd</c>.</summary>
    /// <param name="members">All members.</param>
    /// <param name="joins">Whether this member has been added to a running cluster.</param>
    public string[] EtcdFlags(IEnumerable<LoopbackMember> members, bool joins = false) =>
    [
        "--name", name, "--data-dir", DataDirectory,
        "--listen-client-urls", ClientUrl, "--advertise-client-urls", ClientUrl,
        "--listen-peer-urls", $"http://127.0.0.1:{PeerPort}", "--initial-advertise-peer-urls", PeerUrl,
        "--initial-cluster", string.Join(',', members.Select(member => $"{member.Name}={member.PeerUrl}")),
        "--initial-cluster-state", joins ? "existing" : "new",
    ];

    /// <summary>The flags for <c>raftkv init</c> and <c>raftkv serve</c>.</summary>
    /// <param name="members">All members. Their ids count from 1.</param>
    public string[] NodeFlags(LoopbackMember[] members) =>
    [
        "--id", $"{Array.IndexOf(members, this) + 1}", "--data-directory", DataDirectory,
        "--listen-address", $"127.0.0.1:{PeerPort}",
        .. members.SelectMany((member, index) => new[] { "--member", $"{index + 1}={member.PeerAddress}" }),
    ];

    /// <summary>Starts a <see cref="ChildProcess"/> for the member. If one runs, it is killed first.</summary>
    public void Start(
        IReadOnlyList<string> command,
        IEnumerable<KeyValuePair<string, string>>? variables = null,
        Action<string>? print = null)
    {
        Kill();
        _process = new ChildProcess(command, variables, print);
    }

    /// <summary>Kills the process, and waits until it has released its files and ports.</summary>
    public void Kill()
    {
        _earlierCpuTime = CpuTime;
        _process?.Dispose();
        _process = null;
    }

    /// <exception cref="HttpRequestException">The member does not answer, or answers with an error.</exception>
    public Task<string> ReadPageAsync(string path) => _http.GetStringAsync(new Uri($"http://{ClientAddress}{path}"));

    /// <exception cref="HttpRequestException">The member does not answer.</exception>
    public async Task<List<(string Series, double Value)>> ReadMetricsAsync()
    {
        var page = await ReadPageAsync("/metrics");
        var samples = page.Split('\n').Select(line => line.Split(' ')).Where(words => words.Length == 2);
        return [.. samples.Select(words => (words[0], double.Parse(words[1], CultureInfo.InvariantCulture)))];
    }

    public void Dispose() => Kill();
}
