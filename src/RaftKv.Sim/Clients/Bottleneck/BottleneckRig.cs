using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>A cluster with its clients and its bottleneck. It counts terms and bytes for the checks.</summary>
internal sealed class BottleneckRig
{
    /// <summary>The share of a link that must carry useful work.</summary>
    public const double LeastShareOfLink = 0.7;

    /// <summary>How many times the needed bytes a link may carry.</summary>
    private const double MostBytesFactor = 1.5;

    private readonly SimNode _host;
    private readonly LoadHistory _history;
    private long _bytesOfClients;

    public BottleneckRig(SimWorld world, SimCluster cluster, SeedConfiguration configuration, LoadHistory history)
    {
        _history = history;
        World = world;
        Cluster = cluster;
        Settings = configuration.Bottleneck!;
        ElectionTimeout = configuration.ElectionTimeout;
        ValueBytes = HasNarrowLinks ? (int)(BottleneckSettings.BytesPerSecond * Settings.Step.TotalSeconds) : 1000;
        _host = world.AddNode("clients", _ => { });
        // A client must not repeat a write that waits behind the members' links either.
        if (Settings.Place == BottleneckPlace.MemberLinks)
            world.Network.Rules.Add(CountBytesOfClients);
        if (Settings.Client != BottleneckClient.Clerk)
        {
            cluster.ServerStarted += (host, server, options, platform) => cluster.Machines[host].Services =
                new EtcdServices(server, options, platform, EtcdLimits.Default, new QuickHasher(platform, () => 1));
        }

        foreach (var host in cluster.Hosts.Append(_host))
            host.Start();
        Operator = NewClerk(Waiting.Patience);
        Client = NewClient();
    }

    public SimWorld World { get; }

    public SimCluster Cluster { get; }

    public BottleneckSettings Settings { get; }

    public TimeSpan ElectionTimeout { get; }

    /// <summary>The length of each value.</summary>
    public int ValueBytes { get; }

    /// <summary>The Clerk for all calls that are not part of the load.</summary>
    public Clerk Operator { get; }

    public ILoadClient Client { get; }

    /// <summary>The platform of the clients' host.</summary>
    public Platform.NodePlatform ClientPlatform => _host.Platform!;

    public bool HasNarrowLinks => Settings.Place != BottleneckPlace.Disks;

    /// <summary>The leader of the first group; during an election, any running member.</summary>
    public Machine Leader => Running.MaxBy(machine => machine.Server!.Replica.Raft.Role == Role.Leader)!;

    public IEnumerable<Machine> Followers => Running.Except([Leader]);

    /// <summary>The sum of the newest terms of all groups.</summary>
    public long Terms =>
        Cluster.Groups.Sum(group => Cluster.ServersOf(group).Max(server => server.Replica.Raft.Term.Value));

    /// <summary>How many puts the running members have referred to a leader.</summary>
    public long ReferredPuts =>
        Running.Sum(machine => machine.Server!.Operations.Of(KvOperation.Put, KvStatus.NotLeader));

    private IEnumerable<Machine> Running => Cluster.Machines.Where(machine => machine.Server is not null);

    /// <summary>Spreads the leaders evenly, so that none moves by itself, and opens the clients' sessions.</summary>
    public void Prepare()
    {
        foreach (var (position, group) in Cluster.Groups.Index())
        {
            World.Await("an election", Cluster.IsSettled);
            var leader = Cluster.ServersOf(group).First(server => server.Replica.Raft.Role == Role.Leader);
            var successor = Cluster.Machines[position % Cluster.Machines.Count].Member.Id;
            leader.Node.Loop.Post(state => _ = leader.Replica.TransferAsync(successor), null);
            World.Await("a transfer", () => leader.Replica.Raft.Leader == successor);
        }

        foreach (var writer in Enumerable.Range(0, Settings.Connections))
            Finish("a first write", () => Client.PutAsync(writer, 0));
    }

    /// <summary>Limits the links of the bottleneck in both directions, and counts their bytes anew.</summary>
    public void LimitLinks(int bytesPerSecond, TimeSpan roundTrip = default)
    {
        _bytesOfClients = 0;
        foreach (var links in LinksOfEachWire())
        {
            var wire = links[0].Wire ?? new SharedWire(World.Scheduler);
            wire.BytesPerSecond = bytesPerSecond;
            wire.Bytes = 0;
            foreach (var link in links)
            {
                link.Wire = wire;
                link.ExtraLatency = roundTrip / 2;
            }
        }
    }

    /// <summary>A client of the seed's API that calls the leader, and outwaits every timeout of a member.</summary>
    public ILoadClient NewPatientClient() => Settings.Client == BottleneckClient.Clerk
        ? new ClerkLoadClient([Operator], _history)
        : new EtcdLoadClient(World, _host, () => Leader, Waiting.Patience, _history);

    /// <summary>Names the next part of the run in the trace.</summary>
    public void Say(string text) => World.Scheduler.Remark(null, TraceKind.Client, text);

    /// <summary>Begins work on the clients' loop. Its exception fails the run.</summary>
    public void Begin(Func<Task> work) => _host.Post(async () => await work());

    /// <summary>Runs work on the clients' loop to its end.</summary>
    public T Finish<T>(string what, Func<Task<T>> work)
    {
        Task<T>? task = null;
        Begin(() => task = work());
        World.Await(what, () => task is { IsCompletedSuccessfully: true });
        return task!.Result;
    }

    /// <summary>Waits on the clients' loop.</summary>
    public Task DelayAsync(TimeSpan time) => Task.Delay(time, _host.Time);

    /// <summary>Ends the run unless a property holds.</summary>
    public void Require(bool holds, string property, string finding)
    {
        if (!holds || World.Failure is not null)
            throw new InvariantViolationException(property, $"{finding}. The seed has {Settings}");
    }

    public void RequireSameTerms(long terms, string load) =>
        Require(Terms == terms, "load causes no election", $"{load} has caused {Terms - terms} new terms");

    /// <summary>Requires that no link has got much more than these bytes since <see cref="LimitLinks"/>.</summary>
    public void RequireSentOnce(long neededBytes, string work)
    {
        var bytes = Math.Max(_bytesOfClients, LinksOfEachWire().Max(links => links[0].Wire!.Bytes));
        Require(
            bytes <= MostBytesFactor * neededBytes, "work that progresses is not repeated",
            $"a link has got {bytes} bytes for {work} of {neededBytes}");
    }

    /// <summary>The clients share one wire to all members. Each pair of members has its own.</summary>
    private IEnumerable<Link[]> LinksOfEachWire()
    {
        var members = Cluster.Hosts;
        if (Settings.Place == BottleneckPlace.ClientLinks)
            return [[.. members.Select(to => LinkOf(_host, to))], [.. members.Select(each => LinkOf(each, _host))]];
        return members.SelectMany(sender => members.Except([sender]), (sender, to) => new[] { LinkOf(sender, to) });
    }

    private RuleAction CountBytesOfClients(in Transmission transmission)
    {
        if (transmission.From == _host.Index)
            _bytesOfClients += transmission.Frames.Length;
        return RuleAction.Pass;
    }

    private Link LinkOf(SimNode from, SimNode to) => World.Network.Link(from.Index, to.Index);

    private ILoadClient NewClient() => Settings.Client switch
    {
        BottleneckClient.EtcdAtLeader => new EtcdLoadClient(World, _host, () => Leader, Settings.Deadline, _history),
        BottleneckClient.EtcdAtFollower =>
            new EtcdLoadClient(World, _host, () => Followers.Last(), Settings.Deadline, _history),
        _ => new ClerkLoadClient(
            [.. Enumerable.Range(0, Settings.Connections).Select(_ => NewClerk(Settings.Deadline))], _history),
    };

    /// <summary>The Clerk first asks a follower.</summary>
    private Clerk NewClerk(TimeSpan deadline)
    {
        var options = new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. Cluster.Addresses.Reverse()],
            OperationTimeout = deadline,
        };
        return Finish("a new Clerk", () => Task.FromResult(new Clerk(_host.Platform!, options)));
    }
}
