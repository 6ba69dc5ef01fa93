using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>Tells calls that this member cannot serve them any more, so that their clients go to another one.</summary>
internal sealed class MemberState : IDisposable
{
    private readonly Replica<KvResult> _replica;
    private readonly TimeSpan _electionTimeout;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly CancellationTokenSource _ended = new();
    private CancellationTokenSource _leaderLost = new();
    private int _timeouts;
    private bool _isArmed;

    public MemberState(Replica<KvResult> replica, TimeProvider time, TimeSpan electionTimeout)
    {
        (_replica, _electionTimeout) = (replica, electionTimeout);
        _time = time;
        _timer = time.CreateIdleTimer(Check);
        Mover = new ClientMover(replica, time);
        replica.Notices.Changed += ArmIfInDoubt;
        replica.Ended += _ended.Cancel;
        if (replica.IsStopped)
            _ended.Cancel();
        ArmIfInDoubt();
    }

    /// <summary>
    /// Whether this member knows a leader, or is about to. The clients of a dead leader arrive during the failover, and
    /// their watches end for good if they are refused.
    /// </summary>
    public bool HasLeader => _replica.Raft.ExpectsLeader;

    /// <summary>Whether this member was told to stop.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>Ends the next time that this member has known no leader for several election time-outs.</summary>
    public CancellationToken LeaderLost => _leaderLost.Token;

    /// <summary>Ends when the removal of this member is committed, or when it or its replica stops.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Sends clients elsewhere while this member is not current.</summary>
    public ClientMover Mover { get; }

    /// <summary>Knows of a removal that this member has missed.</summary>
    public RemovalCheck? Removal { get; init; }

    /// <summary>Raised once, when this member learns that its removal is committed.</summary>
    public event Action? Removed;

    private bool IsStalled => Mover.Stalled.IsCancellationRequested;

    /// <summary>Calls that require a leader outlast a hiccup and the election after it.</summary>
    private int TimeoutsWithoutLeader => 2 + (int)Math.Ceiling(_replica.Raft.Options.Hiccup / _electionTimeout);

    /// <summary>
    /// Whether a call that requires a leader is refused at once. Before that, the lack may be a hiccup, or this
    /// member's start. The refusal ends a watch for good, so its client first gets the time to try other members.
    /// </summary>
    public bool LacksLeaderFor(MemberNeed need) => !HasLeader && (need == MemberNeed.Progress
        ? _timeouts >= TimeoutsWithoutLeader + (Mover.Serves ? 0 : 1)
        : _timeouts >= TimeoutsWithoutLeader || IsStalled);

    /// <summary>Why a stream ends when <see cref="LeaderLost"/> does.</summary>
    public EtcdException ReasonOfLoss(MemberNeed need) =>
        LacksLeaderFor(need) ? EtcdException.NoLeader() : EtcdException.Elsewhere();

    /// <summary>Lets a call that requires a leader wait for one, until <see cref="LacksLeaderFor"/>.</summary>
    /// <exception cref="EtcdException">There is no leader, or this member stops.</exception>
    public async ValueTask RequireLeaderAsync(MemberNeed need, Call call)
    {
        while (!HasLeader)
        {
            if (_ended.IsCancellationRequested)
                throw EtcdException.Stopped();
            if (LacksLeaderFor(need))
                throw EtcdException.NoLeader();
            // The mover holds a watch for a while, and then sends it elsewhere.
            if (IsStalled)
                return;
            await Task.Delay(_replica.Raft.Options.HeartbeatInterval, _time, call.Cancellation);
        }
    }

    /// <summary>Ends the calls that wait. The tokens stay usable, because calls may still be ending.</summary>
    public void Dispose()
    {
        IsStopping = true;
        _replica.Notices.Changed -= ArmIfInDoubt;
        _replica.Ended -= _ended.Cancel;
        _timer.Dispose();
        Mover.Dispose();
        _ended.Cancel();
    }

    /// <summary>A member that has a leader needs no timer.</summary>
    private void ArmIfInDoubt()
    {
        var raft = _replica.Raft;
        if (_isArmed || _replica.IsStopped || (raft.HasLeaderAndData && !raft.IsRemoved))
            return;
        _isArmed = true;
        _timer.FireIn(_electionTimeout);
    }

    private void Leave()
    {
        if (_ended.IsCancellationRequested)
            return;
        _ended.Cancel();
        Removed?.Invoke();
    }

    private void Check()
    {
        _isArmed = false;
        var raft = _replica.Raft;
        if ((raft.IsRemoved && raft.ConfigurationIndex <= raft.CommitIndex) || Removal is { IsRemoved: true })
            Leave();
        _timeouts = HasLeader ? 0 : _timeouts + 1;
        if (_timeouts >= TimeoutsWithoutLeader)
        {
            (var lost, _leaderLost) = (_leaderLost, new CancellationTokenSource());
            lost.Cancel();
        }

        ArmIfInDoubt();
    }
}
