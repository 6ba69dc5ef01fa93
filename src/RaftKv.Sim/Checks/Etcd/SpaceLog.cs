using System.Collections.Immutable;
using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Notes what no client sees when it happens: the leader's own compactions, and the moments at which alarms change. It
/// checks that a setting or a client has asked for each of them. A command counts when the first server applies it.
/// </summary>
internal sealed class SpaceLog
{
    private readonly ScenarioRun _run;
    private readonly SpaceSettings _settings;
    private readonly bool _hasClockFaults;
    private readonly Dictionary<long, (long Ticks, Event[] Changes)> _revisions = [];
    private readonly List<(long Ticks, long Revision, long Header)> _compactions = [];
    private readonly HashSet<(ClientId, RequestId)> _alarmRequests = [];
    private LogIndex _index;
    private long _inherited;

    public SpaceLog(ScenarioRun run, SeedConfiguration configuration)
    {
        (_run, _settings) = (run, configuration.Etcd!.Space ?? new());
        _hasClockFaults = configuration.Faults.ClockFaults;
    }

    /// <summary>The alarms since each change of them.</summary>
    public List<(long Ticks, ImmutableHashSet<(AlarmType Kind, ulong Member)> Raised)> Alarms { get; } = [(0, [])];

    public UsersLog Users { get; } = new();

    /// <summary>Follows the store of a server that has started.</summary>
    public void Observe(KvStateMachine store) =>
        store.Applied += (index, command, result) => Applied(store, index, command, result);

    /// <summary>Begins with the state of a restore or a recovery, which keeps its alarms.</summary>
    public void Inherit(ReplayedLog log, long revision)
    {
        var origin = log.Store;
        _index = log.LastIndex;
        Alarms[0] = (0, [.. origin.Alarms.Raised.Select(alarm => ((AlarmType)alarm.Kind, alarm.Member))]);
        _inherited = revision;
    }

    /// <summary>Whether the clients can fill the store.</summary>
    public bool HasQuota => _settings.QuotaBytes > 0;

    /// <summary>The revision of the last compaction, whoever has asked for it.</summary>
    public long Compacted { get; private set; }

    /// <summary>The changes of a revision, if the leader may compact it before the witness has it.</summary>
    public Event[] ChangesOf(long revision) => _revisions[revision].Changes;

    /// <summary>The leader's compactions as calls that took no time.</summary>
    /// <param name="witnessed">The last revision of the model. Later compactions are left open.</param>
    public List<Exchange> Compactions(long witnessed) => _compactions.ConvertAll(compaction =>
    {
        var request = new CompactionRequest { Revision = compaction.Revision };
        var call = Exchange.Unobserved("the leader's own", new Timed(compaction.Ticks - 1, request));
        if (compaction.Header > witnessed)
            return call;
        var response = new CompactionResponse { Header = new() { Revision = compaction.Header } };
        call.Responses.Add(new Timed(compaction.Ticks, response));
        call.Error = null;
        return call;
    });

    private static Event[] Read(KvStateMachine machine) =>
    [
        .. from change in LastChangesOf(machine)
           where !change.Key.IsInternal
           select Event.Parser.ParseFrom(new Event { Kv = RangeConversion.ToKeyValue(change.Item) }.ToByteArray()),
    ];

    /// <summary>This runs within a turn of the server, which must not pay for it.</summary>
    private static IReadOnlyList<KvEvent> LastChangesOf(KvStateMachine machine)
    {
        var before = machine.Turns.Total;
        var result = Inspection.Run(() => machine.ReadEvents(new KvScan(), machine.Revision));
        machine.Turns.Add(before - machine.Turns.Total);
        return result.Events!.Changes;
    }

    private void Applied(KvStateMachine machine, LogIndex index, KvCommand command, KvResult result)
    {
        if (index <= _index || !machine.HasHistory)
            return;
        var now = _run.World.Now.Ticks;
        if (_settings.Compacts() && !_revisions.ContainsKey(machine.Revision))
            _revisions[machine.Revision] = (now, Read(machine));
        (_index, Compacted) = (index, machine.OldestRevision);
        if (result.Status != KvStatus.Ok)
            return;
        Users.Applied(command.Request, result);
        if (command is { Operation: KvOperation.Compact, ClientId.Value: 0 })
            LeaderCompacts(command.Request.Revision, result.Revision, now);
        else if (command.Operation == KvOperation.Alarm)
            AlarmChanges(command, now);
    }

    private void LeaderCompacts(long revision, long present, long now)
    {
        _compactions.Add((now, revision, present));
        var shortest = _settings.KeepHistoryFor.Ticks / (_hasClockFaults ? 2 : 1);
        if (!(_settings.KeepRevisions > 0 && revision <= present - _settings.KeepRevisions)
            && !(shortest > 0 && (revision <= _inherited || now - _revisions[revision].Ticks >= shortest)))
        {
            _run.Fail(EtcdProperties.Retention, $"the leader compacts to revision {revision} of {present}, although it "
                + $"must keep {_settings.KeepRevisions} revisions and {Seconds.Duration(_settings.KeepHistoryFor)}");
        }
    }

    private void AlarmChanges(KvCommand command, long now)
    {
        var ((kind, member), isRaised) = KvAlarm.Read(command.Value.Span)!.Value;
        var (alarm, before) = (((AlarmType)kind, member), Alarms[^1].Raised);
        if (command.ClientId == default && (!HasQuota || kind != KvAlarmKind.NoSpace || !isRaised))
            _run.Fail(EtcdProperties.Alarms, $"the leader changes the alarm {kind}, although nothing is wrong");
        if (command.ClientId == default || _alarmRequests.Add((command.ClientId, command.RequestId)))
            Alarms.Add((now, isRaised ? before.Add(alarm) : before.Remove(alarm)));
    }
}
