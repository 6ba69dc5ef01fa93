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
    private KvRequest? _proposed;
    private Term _term;
    private long _stampedAt;

    public ClassLeader(KvServer server, KvOptions options, ClassMembers members)
    {
        _server = server;
        _class = options.Class!;
        _members = members;
        _surveys = new SurveyPlan(server, options.ClassServing.CompareEvery);
        _interval = Raft.Options.ElectionTimeout / 3;
        _timer = server.Node.Time.CreateIdleTimer(OnTimer);
        members.Answered += LookNow;
        server.Replica.Notices.Changed += LookNow;
        server.StateMachine.Applied += (_, command, _) =>
        {
            if (command.Operation == KvOperation.BeginHistory)
                LookNow();
        };
        LookNow();
    }

    private Raft Raft => _server.Replica.Raft;

    private ClassState State => _server.StateMachine.State.Class;

    private bool Leads => Raft.Role == Role.Leader && !_server.Replica.IsStopped;

    /// <summary>Whether all entries of earlier leaders are applied. One of them may begin a version.</summary>
    private bool IsCurrent => Raft.Log.Contains(_server.Replica.Applied, Raft.Term) && _server.StateMachine.HasHistory;

    /// <summary>Whether a call may enter the log now. The leader must know its version, and the room for it.</summary>
    public bool Admits()
    {
        if (!IsCurrent || _proposed?.Key == LeaderCalls.Upgrade.Key || _surveys.IsUrgent)
            return false;
        return State.IsUsed || _members.NextVersion(isNew: true) == HostedVersion.None;
    }

    /// <returns>Whether it admits calls. If not, the client should try another server.</returns>
    public async Task<bool> WaitUntilItAdmitsAsync()
    {
        var began = _server.Node.Time.GetTimestamp();
        LookWhenCurrent();
        while (Leads && !Admits() && _server.Node.Time.GetElapsedTime(began) < Raft.Options.MemberCallTimeout)
            await _held.WaitAsync();
        return Leads && Admits();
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
            Class = State.Comparison.Stamp(version.Number, Raft.Id),
            HasNoRoom = !isOwn && _surveys.IsFull && !_class.FreesMemory(command.Request),
        };
        return command with { Parts = parts };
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
            _timer.FireIn(_interval);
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

    private KvRequest? NextCall()
    {
        if (_class.Newest.Number > State.Version.Number && _members.NextVersion(!State.IsUsed) is { Number: > 0 } next)
            return LeaderCalls.Upgrade with { Value = next.Encode() };
        if (_surveys.IsDue)
            return LeaderCalls.Survey;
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
