using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// The last phase of a seed. A new cluster has a hiccup, restarts, or a follower that lags but advances. That must cost
/// no call, no watch and no place in a lock.
/// </summary>
internal sealed class HiccupPhase
{
    private const long Lease = 7;

    /// <summary>The writes that leave a follower behind, and the seconds that it needs for them.</summary>
    private const int Backlog = 8;

    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1);

    private readonly SimWorld _world;
    private readonly HiccupSettings _settings;
    private readonly Situations _situations;
    private readonly PlainCluster _cluster;
    private readonly UndisturbedClients _clients;
    private readonly Hiccups _faults;
    private readonly List<(string Name, Task End)> _waiting = [];

    public HiccupPhase(SimWorld world, HiccupSettings settings, Situations situations)
    {
        _world = world;
        _settings = settings;
        _situations = situations;
        _cluster = new PlainCluster(world, members: 3) { Timeout = settings.MemberTimeout };
        _clients = new UndisturbedClients(world, _cluster);
        _faults = new Hiccups(world, _cluster);
    }

    private Machine Victim => _cluster.Machines[0];

    public void Run()
    {
        _cluster.Start();
        _cluster.ChooseLeader(_cluster.Machines[_settings.HitsLeader ? 0 : ^1]);
        new MemberClaims(_world, _cluster).Watch();
        StartClients();
        _world.Sleep(_world.Choose.Between("the hiccup begins", _second / 2, _second));
        var place = PlaceOfWaiter();
        Compact();
        _world.Sleep(_second / 2);
        RunFault();
        _world.Sleep(_second);
        _clients.IsOver = true;
        if (PlaceOfWaiter() != place)
            _world.Fail(UndisturbedClients.Property, $"the call Lock at {Victim.Host} has lost its place");
        Ask<DeleteRangeResponse>(new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(UndisturbedClients.Holder) });
        _world.RunUntil(() => _waiting.TrueForAll(each => each.End.IsCompleted), _second * 2 * Backlog);
        if (_waiting.Find(each => !each.End.IsCompleted).Name is { } unserved)
            _world.Fail(UndisturbedClients.Property, $"{unserved} still waits");
    }

    private void StartClients()
    {
        Ask<LeaseGrantResponse>(new LeaseGrantRequest { ID = Lease, TTL = 3600 });
        var from = Put(UndisturbedClients.Holder, bytes: 0) + 1;
        foreach (var (member, host) in _cluster.Hosts.Index())
        {
            var isStrict = Swarm.Often(_world.Choose, "requires a leader");
            Begin($"the calls at {host}", () => _clients.CallOnceAsync(member));
            Begin(
                $"the watch that knows only {host}",
                () => _clients.WatchAsync(_cluster.NewGoClientOf(member, isStrict), from, isStrict));
        }

        Begin("the watch that knows all members", () => _clients.WatchAsync(_cluster.NewGoClient(0), from, false));
        Begin("the Clerk's watch", () => _clients.WatchWithClerkAsync(first: 0, from));
        Begin("the call Lock", () => _clients.LockAsync(member: 0, Lease));
    }

    private void RunFault()
    {
        // Half of the faults have the greatest length, because that is the hardest to outlast.
        var length = Swarm.Often(_world.Choose, "longest hiccup")
            ? _second * 2
            : _world.Choose.Between("hiccup", _second / 2, _second * 2);
        switch (_settings.Fault)
        {
            case Hiccup.SilentMember:
                _faults.Silence([Victim], length);
                break;
            case Hiccup.SilentLinks:
                _faults.Silence(_cluster.Machines, length);
                break;
            case Hiccup.Pause:
                _faults.Pause(Victim, length);
                break;
            case Hiccup.RollingRestart:
                _faults.Restart([Victim], catchUp: length);
                _faults.Restart([_cluster.Machines[1]], catchUp: TimeSpan.Zero);
                _faults.Restart([_cluster.Machines[2]], catchUp: TimeSpan.Zero);
                break;
            case Hiccup.FullRestart:
                _faults.Restart(_cluster.Machines, catchUp: TimeSpan.Zero);
                break;
            case Hiccup.SlowFollower:
                _faults.SlowDown(Victim, _second * Backlog);
                LeaveBehind(bytes: 1);
                break;
            case Hiccup.NarrowFollower:
                _faults.Narrow(Victim, _second * Backlog);
                LeaveBehind(Hiccups.NarrowBytesPerSecond);
                break;
            case Hiccup.SlowMembers:
                _faults.HoldAll(_second * 3.5);
                break;
            case Hiccup.Outage:
                RunOutage();
                break;
            default:
                throw new InvalidOperationException($"{_settings.Fault} has no script.");
        }
    }

    private void LeaveBehind(int bytes)
    {
        _clients.Lagging = 0;
        for (var write = 0; write < Backlog; write++)
            Put("import", bytes);
        Compact();
        _world.Sleep(_second * Backlog * 0.75);
        if (!Victim.Server!.Replica.Condition.IsCurrent)
            _situations.Reach(Situation.LateMemberKeepsWatches);
        _world.Sleep(_second * Backlog * 0.25);
    }

    private void RunOutage()
    {
        var length = _second * 8;
        _clients.Outage = (_world.Now, _world.Now + length);
        _world.After(_second, () => Begin("the read with a long deadline", _clients.ReadPatientlyAsync));
        _faults.Silence(_cluster.Machines, length);
    }

    /// <summary>The revision at which the waiter's key was created; null if it has none.</summary>
    private long? PlaceOfWaiter()
    {
        var key = LockQueueKeys.KeyOf(UndisturbedClients.Lock, Lease);
        var read = Ask<RangeResponse>(new RangeRequest { Key = ByteString.CopyFrom(key.Span) });
        return read.Kvs.SingleOrDefault()?.CreateRevision;
    }

    private void Compact() => Ask<CompactionResponse>(new CompactionRequest { Revision = Put("other", bytes: 1) });

    private long Put(string key, int bytes) =>
        Ask<PutResponse>(KeyRequests.Put(key, new string('v', bytes))).Header.Revision;

    /// <summary>Makes a call at the leader, and waits for its response.</summary>
    private T Ask<T>(IMessage request)
    {
        _world.Await("an election", () => _cluster.Leader is not null);
        var client = _cluster.NewGoClient(_cluster.Hosts.ToList().IndexOf(_cluster.Leader!.Host));
        var ended = _cluster.Await("a call at the leader", () => client.CallAsync(request, Waiting.Patience));
        return ended.Response is T response
            ? response
            : throw new InvariantViolationException(UndisturbedClients.Property, $"{ended} fails: {ended.Error?.Text}");
    }

    private void Begin(string name, Func<Task> client) => _cluster.Post(() =>
    {
        _waiting.Add((name, client()));
        return _waiting[^1].End;
    });
}
