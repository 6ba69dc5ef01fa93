using Google.Protobuf;
using RaftKv.Consensus;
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
/// The last phase of a seed. A minority of a new cluster falls sick and stays so, while every kind of client works.
/// Each client knows all members, but not their health, and must be served in time.
/// </summary>
internal sealed class SickMinorityPhase
{
    // In election timeouts after the fault.
    private const int ReleaseAt = 6;
    private const int End = ReleaseAt + AvailabilityCheck.LimitInTimeouts + 1;

    /// <summary>The election timeouts in which the others notice that a leader is sick, and replace it.</summary>
    private const int SecondFailover = 5;

    private const string WatchedLock = "watched";
    private const string MembersLock = "in-member";

    private readonly ScenarioRun _run;
    private readonly SimWorld _world;
    private readonly SickMinoritySettings _settings;
    private readonly Sickness[] _sicknesses;
    private readonly PlainCluster _cluster;
    private readonly AvailabilityCheck _check;
    private readonly TimedEtcdClients _etcd;
    private readonly List<(string Name, Task<bool> HasLock)> _waiters = [];
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public SickMinorityPhase(ScenarioRun run, SickMinoritySettings settings)
    {
        _run = run;
        _world = run.World;
        _settings = settings;
        _sicknesses = settings.Second is { } second ? [settings.First, second] : [settings.First];
        _cluster = new PlainCluster(_world, members: (2 * _sicknesses.Length) + 1)
        {
            IsMemoryShort = settings.IsMemoryShort,
        };
        _check = new AvailabilityCheck(_world, Timeout);
        _etcd = new TimedEtcdClients(_world, _cluster, _check);
    }

    private TimeSpan Timeout => _cluster.Timeout;

    /// <summary>The members at which waiting clients begin: the sick ones, and a healthy one.</summary>
    private IEnumerable<int> Starts => Enumerable.Range(0, _sicknesses.Length + 1);

    /// <summary>Whether each process runs on. A dead member cannot tell its quiet watches a last revision.</summary>
    private bool AllRunOn => !_sicknesses.Any(each => each is Sickness.Crash or Sickness.Pause or Sickness.SlowReturn);

    public void Run()
    {
        AddToResult();
        _cluster.Start();
        _cluster.ChooseLeader(_cluster.Machines[_settings.HitsLeader ? 0 : ^1]);
        new MemberClaims(_world, _cluster).Watch();
        StartClients();
        var members = new SickMembers(_world, _cluster.Hosts, Timeout) { HealthyLink = PlainCluster.Link };
        foreach (var (victim, sickness) in _cluster.Machines.Zip(_sicknesses))
            members.Begin(victim, sickness, Timeout * (End + 1), _world.Choose);
        // A sick leader may hand over to the other sick member. A call then has to outlast a second failover.
        if (_settings is { HitsLeader: true, Second: not null })
            _check.Excuse(() => _cluster.Leader == _cluster.Machines[1], limit: Timeout * SecondFailover);
        else if (!SickMinoritySettings.HasSlowLinks(_settings.First))
            _etcd.FlawlessFrom = _world.Now + (Timeout * AvailabilityCheck.LimitInTimeouts);
        _world.Sleep(Timeout * ReleaseAt);
        _cluster.Post(ReleaseLocksAsync);
        var stored = _cluster.Machines[0].Server?.Replica.Raft.DurableIndex;
        _world.Sleep(Timeout * (End - ReleaseAt));
        _check.Stop();
        if (_sicknesses is [Sickness.DiskHangs or Sickness.DiskFull])
            RequireRefusalOfRemoval(stored);
    }

    private void AddToResult()
    {
        var complete = _run.CompleteResult;
        _run.CompleteResult = result =>
        {
            result = complete?.Invoke(result) ?? result;
            return result with
            {
                LongestWait = Math.Max(result.LongestWait ?? 0, _check.LongestWait),
                TimedCalls = result.TimedCalls + _check.Served,
            };
        };
    }

    private void StartClients()
    {
        var clerks = new TimedClerks(_world, _cluster, _check);
        var admin = _cluster.NewGoClient(first: 0);
        foreach (var name in Starts.Select(first => $"{MembersLock}{first}").Append(WatchedLock))
            Await(() => _etcd.InsistAsync(admin, "a put", KeyRequests.Put(name + TimedEtcdClients.Holder, "")));
        foreach (var first in Starts)
        {
            _cluster.Post(() => _etcd.WatchAsync(first));
            _cluster.Post(() => _etcd.KeepAliveAsync(first));
            _cluster.Post(() => clerks.WatchAsync(first, _etcd));
            AddWaiter($"the mutex from {_cluster.Hosts[first]}", () => _etcd.WaitWithWatchAsync(first, WatchedLock));
            var name = $"{MembersLock}{first}";
            if (ReachesLeader(first))
                AddWaiter($"the call Lock at {_cluster.Hosts[first]}", () => _etcd.WaitInMemberAsync(first, name));
        }

        AddWaiter("a Clerk's lock", () => clerks.HandLockOnAsync(first: 0, _release.Task));
        _cluster.Post(_etcd.CallSteadilyAsync);
        _cluster.Post(clerks.CallSteadilyAsync);
        _world.Sleep(Timeout / 2);
        // A quiet watch that moves must then resume behind its last event.
        var compaction = new CompactionRequest { Revision = _cluster.Machines.Min(RevisionOf) };
        if (AllRunOn)
            Await(() => _etcd.InsistAsync(admin, "a compaction", compaction));
        _world.Sleep(_world.Choose.Between("the fault begins", Timeout / 10, Timeout));
    }

    private static long RevisionOf(Machine machine) => machine.Server!.StateMachine.Revision;

    /// <summary>A call of <c>Lock</c> cannot move, so only a member that still talks to the leader serves it.</summary>
    private bool ReachesLeader(int member) => member < _sicknesses.Length
        ? _sicknesses[member] is Sickness.DiskHangs or Sickness.DiskFull or Sickness.AppliesNothing
            && !_sicknesses.Contains(Sickness.SomeLinksDown)
        : !_sicknesses.Contains(Sickness.SomeLinksDown);

    private void AddWaiter(string name, Func<Task<bool>> wait) =>
        _cluster.ClientHost.Post(() => _waiters.Add((name, wait())));

    private async Task ReleaseLocksAsync()
    {
        foreach (var (name, hasLock) in _waiters)
            _cluster.Post(() => TimeAsync(name, hasLock));
        _release.SetResult();
        // The waiters' time runs, so the holders ask a healthy member.
        var holders = _cluster.NewGoClient(first: 0);
        foreach (var name in Starts.Select(first => $"{MembersLock}{first}").Prepend(WatchedLock))
        {
            holders.Turn = _cluster.Hosts.ToList().IndexOf((_cluster.Leader ?? _cluster.Machines[^1]).Host);
            var key = ByteString.CopyFromUtf8(name + TimedEtcdClients.Holder);
            await _etcd.InsistAsync(holders, "a deletion", new DeleteRangeRequest { Key = key });
        }
    }

    private async Task TimeAsync(string waiter, Task<bool> hasLock)
    {
        if (hasLock.IsCompletedSuccessfully)
            _world.Fail(Checks.Etcd.EtcdProperties.OneOwner, $"{waiter} has ended before its holder has left");
        var end = _check.Begin(waiter);
        if (await hasLock)
            end();
    }

    /// <summary>Asks to remove the healthy follower. The leader would be left with one that stores nothing.</summary>
    private void RequireRefusalOfRemoval(LogIndex? storedBefore)
    {
        var sick = _cluster.Machines[0];
        if (sick.Server?.Replica.Raft.DurableIndex != storedBefore || _cluster.Leader is not { } leader)
            return;
        var healthy = _cluster.Machines.Last(machine => machine != leader && machine != sick);
        var replica = leader.Server!.Replica;
        leader.Host.Post(() => _ = replica.ChangeMembershipAsync([new(MemberChangeKind.Remove, healthy.Member.Id)]));
        _world.Sleep(Timeout / 10);
        if (replica.Raft.Configuration.Find(healthy.Member.Id)?.Role != MemberRole.Voter)
            _world.Fail(KeptQuorum.Property, $"{leader.Host} removes {healthy.Host}, but {sick.Host} stores nothing");
    }

    private void Await(Func<Task<IMessage?>> call) => _cluster.Await("a call before the fault", call);
}
