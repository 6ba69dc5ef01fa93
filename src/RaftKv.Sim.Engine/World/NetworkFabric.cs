using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>
/// The network between all hosts of a world.
/// <para>
/// A connection carries bytes over two links, one for each direction. A link delays messages, can be down (messages are
/// lost silently) and can be held (arriving messages wait, and all come at once when it is released). Any combination
/// of links may be down or held. So there are symmetric and one-way partitions, bridges, rings, and clients that reach
/// only some nodes.
/// </para>
/// <para>
/// The effect of a lost Send depends on the <see cref="DeliveryMode"/> of the seed. In the two ordered modes, nothing
/// that is sent after it arrives either. The sender gives the connection up after a silence and resets it. A receiver
/// that hears nothing does not notice. So a connection can be half open for a long time. A connection may also break by
/// chance: it loses the messages on their way, and each end learns about it at its own time. In the adversarial mode,
/// each Send may be lost, repeated or overtaken, and the connection stays open. The first Send in each direction is an
/// exception, because it contains the greeting: it arrives first and once, or the connection delivers nothing.
/// </para>
/// <para>
/// Connecting takes a round trip. The host refuses a connection if no process listens. The attempt times out if the
/// address is unknown, the host has no power or a link is down. The host of a paused node still accepts connections and
/// buffers data. When a process dies, its host resets the connections. After a power loss nobody does. A peer notices
/// the silence, or gets a reset when it sends to the restarted host.
/// </para>
/// <para>
/// A node that closes a connection with unread bytes resets it, and loses the bytes that it has just sent, as with TCP.
/// </para>
/// <para>
/// The send buffer contains all bytes that the receiving node has not got yet. Bandwidth is unlimited by default. Bytes
/// are never changed; other tests cover the checksums of frames.
/// </para>
/// </summary>
internal sealed class NetworkFabric(Scheduler scheduler, Decisions decisions, NetworkOptions options)
{
    private readonly List<List<Link>> _links = [];
    private readonly List<string> _names = [];
    private readonly List<bool> _isUp = [];
    private readonly List<SimNetwork?> _networks = [];
    private readonly Dictionary<string, int> _hosts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Listener> _listeners = new(StringComparer.Ordinal);
    private readonly Stack<Packet> _packets = [];
    private readonly List<Packet> _created = [];
    private LinkConditions _conditions = options.Conditions;
    private bool _isPartitioned;

    public NetworkOptions Options { get; } = options;

    public Scheduler Scheduler { get; } = scheduler;

    /// <summary>How long each attempt to connect waits before it begins, as it does for a slow name server.</summary>
    public TimeSpan ConnectDelay { get; set; }

    /// <summary>The rules of a scripted scenario.</summary>
    public List<NetworkRule> Rules { get; } = [];

    /// <summary>Describes a message for the trace.</summary>
    public Func<ReadOnlySpan<byte>, string> Describe { get; set; } = static _ => "";

    /// <summary>The number of messages that reached a node.</summary>
    public long MessageCount { get; private set; }

    /// <summary>Watches the messages without a connection; null: nothing does.</summary>
    public SentMessages? Sent { get; set; }

    /// <summary>Copies those messages; null: sender and receiver share them.</summary>
    public SerializedMessages? Serialized { get; set; }

    public RequestRecord Requests => field ??= new();

    /// <summary>
    /// The faults that wait for a message. Each may pause or crash its receiver, and returns a delay for it.
    /// </summary>
    public List<Func<Arrival, TimeSpan>> Ambushes { get; } = [];

    /// <summary>Called with the receiving host and its end of the connection, just before bytes arrive.</summary>
    internal Action<int, SimConnection>? Arriving { get; set; }

    /// <summary>Called just before bytes arrive. <see cref="SimConnection.BreakBefore"/> loses them.</summary>
    internal Action<Packet>? Passing { get; set; }

    /// <summary>Called for each packet that was delivered or lost, before it is reused.</summary>
    internal Action<Packet>? Ended { get; set; }

    /// <summary>The number of bytes that reached a node.</summary>
    public long ByteCount { get; private set; }

    /// <summary>The data that may still arrive, also behind a held link or at a paused process.</summary>
    internal IEnumerable<Packet> Undelivered => _created.Except(_packets)
        .Where(packet => packet is { Kind: PacketKind.Data, IsDelivered: false, Target.IsOpen: true });

    /// <summary>Returns the link from one host to another, or to itself.</summary>
    public Link Link(int from, int to) => _links[from][to];

    /// <summary>All links, ordered by sender and then by receiver.</summary>
    public IEnumerable<Link> Links => _links.SelectMany(static row => row);

    /// <summary>Sets the conditions of all links, including those of hosts that are added later.</summary>
    public void SetConditions(LinkConditions conditions)
    {
        _conditions = conditions;
        foreach (var link in Links)
            link.Conditions = conditions;
    }

    /// <summary>Takes the links between two groups of hosts down.</summary>
    /// <param name="left">The hosts of one side.</param>
    /// <param name="right">The hosts of the other side.</param>
    /// <param name="isOneWay">If true, only messages from left to right are lost.</param>
    public void Partition(IReadOnlyCollection<int> left, IReadOnlyCollection<int> right, bool isOneWay = false)
    {
        foreach (var from in left)
        {
            foreach (var to in right)
            {
                Link(from, to).IsUp = false;
                if (!isOneWay)
                    Link(to, from).IsUp = false;
            }
        }

        _isPartitioned = true;
        var (before, between) = isOneWay ? ("from", "to") : ("between", "and");
        Scheduler.Record(
            null,
            TraceKind.Partition,
            left.Count,
            right.Count,
            $"nothing passes {before} {Names(left)} {between} {Names(right)}");
    }

    /// <summary>Takes all links up and releases held messages.</summary>
    public void Heal()
    {
        _isPartitioned = false;
        foreach (var link in Links)
        {
            (link.IsUp, link.Refuses) = (true, false);
            if (link.IsHeld)
                link.Release();
        }

        Scheduler.Record(null, TraceKind.Partition, 0, 0, $"all links healed");
    }

    /// <summary>Makes all connections between two hosts break soon.</summary>
    public void BreakConnections(int one, int other)
    {
        foreach (var connection in _networks[one]?.Connections ?? [])
        {
            if (connection.RemoteHost == other)
                connection.Break();
        }
    }

    /// <summary>Like <see cref="BreakConnections"/>, but nothing arrives that the first host sends from now.</summary>
    public void BreakBeforeAnswers(int one, int other)
    {
        foreach (var connection in (_networks[one]?.Connections ?? []).Where(each => each.RemoteHost == other))
            connection.BreakBeforeAnswer();
    }

    /// <summary>Adds a host with links to all hosts and to itself. Its addresses are "name" and "name:…".</summary>
    public void AddHost(string name)
    {
        var added = _links.Count;
        if (!_hosts.TryAdd(name, added))
            throw new ArgumentException($"There is a host {name} already.", nameof(name));
        _names.Add(name);
        _networks.Add(null);
        for (var host = 0; host < added; host++)
            _links[host].Add(MakeLink(host, added));
        _links.Add([.. Enumerable.Range(0, added + 1).Select(host => MakeLink(added, host))]);
        _isUp.Add(true);
    }

    /// <summary>Connects a new incarnation of a node to the network.</summary>
    public SimNetwork Attach(SimLoop loop)
    {
        var network = new SimNetwork(this, loop);
        _networks[loop.Index] = network;
        return network;
    }

    public bool IsHostUp(int host) => _isUp[host];

    public void SetHostUp(int host, bool isUp) => _isUp[host] = isUp;

    public Listener Bind(string address, SimNetwork owner, Action<IConnection> accept)
    {
        if (HostOf(address) != owner.Loop.Index)
            throw new IOException($"{address} is not an address of {owner}. Use '{owner}' or '{owner}:PORT'.");
        var listener = new Listener(this, address, owner, accept);
        if (!_listeners.TryAdd(address, listener))
            throw new IOException($"The address {address} is in use.");
        return listener;
    }

    public void Unbind(Listener listener)
    {
        if (listener.IsOpen)
            _listeners.Remove(listener.Address);
    }

    public void Unbind(SimNetwork owner)
    {
        foreach (var listener in _listeners.Values.Where(listener => listener.Owner == owner).ToArray())
            _listeners.Remove(listener.Address);
    }

    public Listener? ListenerAt(string address) => _listeners.GetValueOrDefault(address);

    /// <summary>Returns the host of an address, or null.</summary>
    public int? HostOf(string address)
    {
        var colon = address.IndexOf(':', StringComparison.Ordinal);
        return _hosts.TryGetValue(colon < 0 ? address : address[..colon], out var host) ? host : null;
    }

    internal RuleAction Judge(Link link, ReadOnlySpan<byte> frames)
    {
        foreach (var rule in Rules)
        {
            var action = rule(new Transmission(link.From, link.To, frames));
            if (action != RuleAction.Pass)
                return action;
        }

        return RuleAction.Pass;
    }

    internal Packet Rent(
        PacketKind kind, SimConnection target, long sequence, ReadOnlySpan<byte> bytes, int bufferedBytes)
    {
        if (!_packets.TryPop(out var packet))
        {
            packet = new Packet();
            _created.Add(packet);
        }

        packet.Prepare(kind, target, sequence, bytes, bufferedBytes);
        packet.SentTicks = Scheduler.NowTicks;
        return packet;
    }

    internal void Return(Packet packet)
    {
        Ended?.Invoke(packet);
        _packets.Push(packet);
    }

    internal void CountDelivery(int bytes)
    {
        MessageCount++;
        ByteCount += bytes;
    }

    private string Names(IEnumerable<int> hosts) => string.Join(' ', hosts.Select(host => _names[host]));

    private Link MakeLink(int from, int to) =>
        new(Scheduler, from, to, _conditions, decisions) { CameUp = TraceEndOfPartition };

    /// <summary>The repair of another fault may take up the last links of a partition.</summary>
    private void TraceEndOfPartition()
    {
        if (!_isPartitioned || !Scheduler.Trace.IsRecording || Links.Any(link => !link.IsUp))
            return;
        _isPartitioned = false;
        Scheduler.Remark(null, TraceKind.Partition, "all links work again");
    }
}
