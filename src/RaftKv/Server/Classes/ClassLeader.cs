using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// What the leader does for a class with a version. It stamps the calls of clients, and makes the
/// <see cref="LeaderCalls"/>, one at a time.
/// </summary>
internal sealed class ClassLeader : IDisposable
{
    private readonly KvServer _server;
    private readonly IHostedClass _class;
    private readonly ClassMembers _members;
    private readonly SurveyPlan _surveys;
    private readonly HeldRequests _held = new();
    private readonly ITimer _timer;
    private readonly TimeSpan _interval;
    private readonly TimeSpan _pause;
    private long? _timersRanAt;
    private PendingTimer? _awaited;
    private KvRequest? _proposed;
    private Term _term;
    private long _stampedAt;

    public ClassLeader(KvServer server, KvOptions options, ClassMembers members)
    {
        _server = server;
        _class = options.Class!;
        _members = members;
        _surveys = new SurveyPlan(server, options.ClassServing.CompareEvery);
        _interval = options.ClassServing.LookEvery ?? Raft.Options.ElectionTimeout / 3;
        _pause = options.ClassServing.Pause;
        _timer = server.Node.Time.CreateIdleTimer(OnTimer);
        members.Answered += LookNow;
        server.Replica.Notices.Changed += LookNow;
        LookNow();
    }

    private Raft Raft => _server.Replica.Raft;

    private ClassState State => _server.StateMachine.State.Class;

    private bool Leads => Raft.Role == Role.Leader && !_server.Replica.IsStopped;

    /// <summary>Whether all entries of earlier leaders are applied. One of them may begin a version.</summary>
    private bool IsCurrent => Raft.Log.Contains(_server.Replica.Applied, Raft.Term) && _server.StateMachine.HasHistory;

    private long TimeMs => Math.Clamp(_members.TimeMs() ?? 0, State.TimeMs, ClassStamp.LatestTimeMs);

    /// <summary>Whether a call may enter the log now. The leader must know its version, time and room.</summary>
    public bool Admits()
    {
        if (!IsCurrent || _proposed?.Key == LeaderCalls.Upgrade.Key || _surveys.IsUrgent)
            return false;
        if (State.HasVersion)
            return _members.TimeMs() is not null;
        return State.IsUsed || _members.NextVersion(isNew: true) == HostedVersion.None;
    }

    /// <summary>Waits until this server admits calls, or no longer leads.</summary>
    /// <returns>Whether that has happened in time.</returns>
    public async Task<bool> TryWaitAsync()
    {
        var began = _server.Node.Time.GetTimestamp();
        LookWhenCurrent();
        while (Leads && !Admits() && _server.Node.Time.GetElapsedTime(began) < Raft.Options.MemberCallTimeout)
            await _held.WaitAsync();
        return !Leads || Admits();
    }

    /// <summary>Completes a call that is about to enter the log.</summary>
    public KvCommand Stamp(KvCommand command)
    {
        if (command.Operation != KvOperation.Call || _server.Replica.IsStopped)
            return command;
        var isOwn = LeaderCalls.Include(command.Request);
        var version = command.Key == LeaderCalls.Upgrade.Key ? HostedVersion.Decode(command.Value.Span) : State.Version;
        if (version.Number == 0)
            return command;
        if (_term != Raft.Term || command.Key == LeaderCalls.Confirm.Key)
            State.Comparison.StampAgain();
        _term = Raft.Term;
        _stampedAt = _server.Node.Time.GetTimestamp();
        var parts = command.Parts with
        {
            Class = State.Comparison.Stamp(version.Number, Raft.Id) with
            {
                TimeMs = TimeMs,
                Seed = _server.Node.Platform.Entropy.NextUInt64(),
            },
            HasNoRoom = !isOwn && !HasRoomFor(command.Request),
        };
        return command with { Parts = parts };
    }

    public void OnApplied(KvCommand command)
    {
        if (command.Operation == KvOperation.BeginHistory || (Leads && State.Object.NextTimer != _awaited))
            LookNow();
    }

    public void Dispose()
    {
        _timer.Dispose();
        _members.ForgetAll();
        _held.Release();
    }

    private void LookNow() => _timer.FireIn(TimeSpan.Zero);

    private async void LookWhenCurrent()
    {
        LookNow();
        // A read ends when the first entry of the term is applied.
        if (Leads && !IsCurrent && (await _server.Replica.ReadAsync()).Status == ReadStatus.Ready)
            LookNow();
    }

    private void OnTimer()
    {
        if (Leads)
        {
            _awaited = State.Object.NextTimer;
            var wait = UntilTimers();
            _timer.FireIn(wait > TimeSpan.Zero ? wait : _interval);
            _members.Ask();
            _server.Chores.BeginHistory();
            if (_proposed is null && IsCurrent && NextCall() is { } call)
                Propose(call);
        }
        else
        {
            _members.ForgetAll();
        }

        _held.Release();
    }

    /// <summary>The time until the next entry for timers, but at most one interval.</summary>
    private TimeSpan UntilTimers()
    {
        if (State.Object.NextTimer is not { } next || _members.TimeMs() is null || !HasRoomFor(next.Call))
            return _interval;
        var untilDue = TimeSpan.FromMilliseconds(Math.Min(next.DueMs - TimeMs, _interval.TotalMilliseconds));
        var pause = _timersRanAt is { } last ? _pause - _server.Node.Time.GetElapsedTime(last) : TimeSpan.Zero;
        return untilDue > pause ? untilDue : pause;
    }

    private bool HasRoomFor(KvRequest call) =>
        (!_surveys.IsFull || _class.FreesMemory(call)) && _server.Class!.Health.WhyLogIsFull(call) is null;

    private KvRequest? NextCall()
    {
        if (_class.Newest.Number > State.Version.Number && _members.NextVersion(!State.IsUsed) is { Number: > 0 } next)
            return LeaderCalls.Upgrade with { Value = next.Encode() };
        if (_surveys.IsDue)
            return LeaderCalls.Survey;
        if (UntilTimers() <= TimeSpan.Zero)
        {
            _timersRanAt = _server.Node.Time.GetTimestamp();
            return LeaderCalls.Timers;
        }

        var isQuiet = _server.Node.Time.GetElapsedTime(_stampedAt) >= _interval && !_server.Replica.HasWaiting;
        return isQuiet && State.Comparison.HasUnconfirmed ? LeaderCalls.Confirm : null;
    }

    private async void Propose(KvRequest call)
    {
        _proposed = call;
        var reply = await _server.ProposeAsync(new KvCommand(call, default, new RequestId(1), new RequestId(1)));
        if (reply.Status == KvStatus.Ok && (call.Key == LeaderCalls.Survey.Key || call.Key == LeaderCalls.Upgrade.Key))
            await _surveys.TimeAsync();
        _proposed = null;
        if (reply.Status == KvStatus.Ok)
            LookNow();
    }
}
