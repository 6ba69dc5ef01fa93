using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Drills;

/// <summary>Lets members dial each other through relays, which cut or narrow their links. Needs Linux.</summary>
/// <remarks>A Clerk uses the same ports, and meets no fault.</remarks>
internal sealed class PeerLinks : IDisposable
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly IReadOnlyList<LoopbackMember> _members;
    private readonly List<Relay> _relays = [];

    public PeerLinks(IReadOnlyList<LoopbackMember> members)
    {
        _members = members;
        foreach (var member in members)
        {
            _relays.Add(new Relay(member.PeerPort, dialerPort => GateOf(member, dialerPort)));
            member.ProxyPort = _relays[^1].Port;
        }
    }

    /// <summary>The members whose bytes are held back, in both directions.</summary>
    public IReadOnlyList<LoopbackMember> CutOff { get; set; } = [];

    /// <summary>The rate of each connection towards one member; <see langword="null"/>: none is limited.</summary>
    public Bottleneck? Narrow { get; set; }

    public void Dispose() => _relays.ForEach(relay => relay.Dispose());

    private static bool HasSocket(LoopbackMember member, HashSet<string?> sockets)
    {
        try
        {
            return new DirectoryInfo($"/proc/{member.Process.Id}/fd").EnumerateFileSystemInfos()
                .Any(handle => sockets.Contains(handle.LinkTarget));
        }
        catch (Exception failure) when (failure is IOException or InvalidOperationException)
        {
            // The member does not run.
            return false;
        }
    }

    private Relay.Gate GateOf(LoopbackMember target, int dialerPort)
    {
        var dialer = new Lazy<LoopbackMember?>(() => FindDialer(dialerPort, target.ProxyPort!.Value));
        return async (isFromDialer, bytes, end) =>
        {
            if ((CutOff.Count == 0 && Narrow is null) || dialer.Value is not { } source)
                return;
            while (CutOff.Any(member => member == source || member == target))
                await Task.Delay(_pollInterval, end);
            if (Narrow is { } narrow && narrow.Member == (isFromDialer ? target : source))
                await Task.Delay(TimeSpan.FromSeconds((double)bytes / narrow.BytesPerSecond), end);
        };
    }

    /// <summary>All connections come from one address, so only the kernel's tables tell whose they are.</summary>
    private LoopbackMember? FindDialer(int port, int relayPort)
    {
        string[] tables = ["/proc/net/tcp", "/proc/net/tcp6"];
        var sockets = tables.Where(File.Exists).SelectMany(File.ReadLines)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(row => HasPort(row[1], port) && HasPort(row[2], relayPort))
            .Select(string? (row) => $"socket:[{row[9]}]").ToHashSet();
        return _members.FirstOrDefault(member => HasSocket(member, sockets));

        static bool HasPort(string address, int port) => address.EndsWith($":{port:X4}", StringComparison.Ordinal);
    }

    public sealed record Bottleneck(LoopbackMember Member, int BytesPerSecond);
}
