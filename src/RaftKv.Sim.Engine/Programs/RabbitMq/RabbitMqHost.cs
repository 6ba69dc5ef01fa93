using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>A simulated host with a stand-in for RabbitMQ: a single broker for AMQP 0-9-1.</summary>
/// <remarks>
/// The queues model their disk themselves. A crash may lose the persistent messages that were not confirmed yet, and
/// may bring back those that were acknowledged just before it.
/// </remarks>
internal sealed class RabbitMqHost
{
    /// <summary>The mean time of a flush for which a publisher waits.</summary>
    private static readonly TimeSpan _flushTime = TimeSpan.FromMilliseconds(2);

    /// <summary>The time after which the broker flushes although nobody waits.</summary>
    private static readonly TimeSpan _flushInterval = TimeSpan.FromMilliseconds(200);

    private readonly IDecisions _choose;
    private readonly OrderedDictionary<string, VirtualHost> _hosts = [];
    private readonly List<Action> _confirms = [];
    private ITimer? _flush;
    private ITimer? _expiry;
    private long? _expiryTicks;

    public RabbitMqHost(SimWorld world, ServiceOptions service)
    {
        _choose = world.Decisions.Stream(Lanes.Entropy[world.Nodes.Count]);
        Node = world.AddNode(service.Name, platform => Boot(platform, $"{service.Name}:{service.Port}"));
    }

    public SimNode Node { get; }

    private IEnumerable<BrokerQueue> Queues => _hosts.Values.SelectMany(host => host.Queues.Values);

    /// <summary>Returns a virtual host, and creates it if there is none.</summary>
    public VirtualHost VirtualHost(string name) =>
        _hosts.GetValueOrDefault(name) ?? (_hosts[name] = new VirtualHost(name, Node.Time));

    /// <summary>Returns a name for a queue or a consumer whose client has chosen none.</summary>
    public string NewName(string prefix) => $"{prefix}{_choose.Bits("name"):x16}";

    /// <summary>Sends a confirm when all messages so far are on the disk.</summary>
    public void AfterFlush(Action confirm)
    {
        _confirms.Add(confirm);
        if (_confirms.Count > 1)
            return;
        _flush?.Dispose();
        _flush = After(_choose.Exponential("flush", _flushTime), Flush);
    }

    /// <summary>Does all that has become due, and sets the timers for the rest.</summary>
    public void Settle()
    {
        foreach (var host in _hosts.Values)
            host.Settle();
        if (Queues.Any(queue => queue.HasUnflushed))
            _flush ??= After(_flushInterval, Flush);
        var next = Queues.Min(queue => queue.NextExpiryTicks);
        if (next is not { } ticks || next == _expiryTicks)
            return;
        _expiry?.Dispose();
        _expiryTicks = next;
        var delay = new TimeSpan(Math.Min(ticks - Node.Time.GetUtcNow().UtcTicks, TimeSpan.TicksPerDay));
        _expiry = After(delay + TimeSpan.FromMilliseconds(1), () =>
        {
            _expiryTicks = null;
            Settle();
        });
    }

    private void Flush()
    {
        _flush = null;
        foreach (var queue in Queues)
            queue.Flush();
        _confirms.ForEach(confirm => confirm());
        _confirms.Clear();
    }

    private void Boot(NodePlatform platform, string address)
    {
        _confirms.Clear();
        _flush = null;
        _expiry = null;
        _expiryTicks = null;
        if (_choose.Choose("the last writes survive", 2) == 1)
            Flush();
        foreach (var host in _hosts.Values)
            host.Recover();
        Settle();
        platform.Network.Listen(
            address, connection => connection.Start(new BrokerConnection(this, (SimConnection)connection)));
    }

    private ITimer After(TimeSpan delay, Action action) =>
        Node.Time.CreateTimer(_ => action(), null, delay, Timeout.InfiniteTimeSpan);
}
