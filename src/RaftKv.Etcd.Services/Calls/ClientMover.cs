using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>Holds the calls that a member cannot serve now, and then sends their clients elsewhere.</summary>
internal sealed class ClientMover : IDisposable
{
    private readonly ReplicaCondition _condition;
    private readonly PendingProposals<KvResult> _proposals;
    private readonly RaftOptions _options;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private CancellationTokenSource _fellBehind = new();
    private CancellationTokenSource _stalled = new();
    private long? _firstHeldAt;
    private bool _isDisposed;

    public ClientMover(Replica<KvResult> replica, TimeProvider time)
    {
        _condition = replica.Condition;
        _proposals = replica.Proposals;
        _options = replica.Raft.Options;
        _time = time;
        _timer = time.CreateIdleTimer(MoveClients);
        _condition.ServingChanged += OnServingChanged;
    }

    /// <inheritdoc cref="ReplicaCondition.Serves"/>
    public bool Serves => _condition.Serves;

    /// <inheritdoc cref="ReplicaCondition.IsInTrouble"/>
    public bool IsInTrouble => _condition.IsInTrouble;

    /// <inheritdoc cref="ReplicaCondition.ReachesLeader"/>
    public bool ReachesLeader => _condition.ReachesLeader;

    /// <summary>How long a renewal waits if its lease is unknown here, and so may have the shortest TTL.</summary>
    public TimeSpan HoldOfUnknownLease => _options.Hiccup / 8;

    /// <summary>Ends the next time that the reads which wait for this member's state must go elsewhere.</summary>
    public CancellationToken FellBehind => _fellBehind.Token;

    /// <summary>Ends when the streams of changes must go elsewhere, too.</summary>
    public CancellationToken Stalled => _condition.Level == ServiceLevel.None ? new(canceled: true) : _stalled.Token;

    /// <summary>How long a call waits for its member to catch up. etcdctl then has a second for the next one.</summary>
    private TimeSpan LongestHold => 2 * _options.Hiccup;

    /// <summary>The port may open long after the replica, so a start counts from its first client.</summary>
    private bool MayRecoverSoon => _condition.Level == ServiceLevel.Waiting
        || (!_condition.HasServed && _time.GetElapsedTime(_firstHeldAt!.Value) < LongestHold);

    /// <summary>Whether this member has what a call needs.</summary>
    public bool Admits(MemberNeed need)
    {
        if (need == MemberNeed.Leader)
            _condition.NoteClient();
        return Serves || need switch
        {
            MemberNeed.None => true,
            MemberNeed.FirstRead or MemberNeed.Renewals => _condition.HasServed,
            MemberNeed.Leader => _condition.HasServed && _condition.ReachesLeader,
            MemberNeed.Progress => _condition.KeepsWatches,
            _ => false,
        };
    }

    /// <summary>Waits until this member has what a request needs, or refuses it. Nothing may be proposed yet.</summary>
    /// <exception cref="EtcdException">The client should try another member.</exception>
    public ValueTask RequireAsync(MemberNeed need, Call call) => Admits(need) ? default : HoldAsync(need, call);

    public void Dispose()
    {
        _isDisposed = true;
        _condition.ServingChanged -= OnServingChanged;
        _timer.Dispose();
    }

    private static void Fire(ref CancellationTokenSource source)
    {
        var fired = source;
        source = new CancellationTokenSource();
        fired.Cancel();
    }

    private async ValueTask HoldAsync(MemberNeed need, Call call)
    {
        var began = _time.GetTimestamp();
        _firstHeldAt ??= began;
        do
        {
            await Task.Delay(_options.HeartbeatInterval, _time, call.Cancellation);
            if (!_isDisposed && Admits(need))
                return;
        }
        while (!_isDisposed && _time.GetElapsedTime(began) < HoldOf(need, call));

        // etcd's alerts expect a write without a leader to count.
        if (need is MemberNeed.Leader or MemberNeed.Renewals)
            _proposals.CountFailed();
        throw EtcdException.Elsewhere();
    }

    /// <summary>The time after which a call is refused, unless the member has recovered.</summary>
    private TimeSpan HoldOf(MemberNeed need, Call call)
    {
        if (need == MemberNeed.Renewals)
            return HoldOfUnknownLease;

        // etcd's Go client opens a watch again without a pause, and gives a call a hundred attempts. A member that
        // reaches no leader cannot tell whether any other one does.
        if (!MayRecoverSoon)
        {
            var paces = need == MemberNeed.Progress || !_condition.ReachesLeader;
            return paces ? AtMost(_options.Hiccup / 2, partOfTimeout: 0.1) : TimeSpan.Zero;
        }

        // A renewal of a long lease. That of a short one has a deadline of its own.
        if (need == MemberNeed.Leader && call.IsStream)
            return _options.Hiccup;
        return _condition.ReachesLeader ? AtMost(LongestHold, partOfTimeout: 0.8) : TimeSpan.MaxValue;

        // The client needs the rest of its time for another member.
        TimeSpan AtMost(TimeSpan hold, double partOfTimeout) =>
            call.Timeout * partOfTimeout is { } part && part < hold ? part : hold;
    }

    /// <summary>Calls must not end in the middle of the replica's turn.</summary>
    private void OnServingChanged()
    {
        if (_condition.Level >= ServiceLevel.WatchesOnly)
            _timer.FireIn(TimeSpan.Zero);
    }

    private void MoveClients()
    {
        if (_condition.Level >= ServiceLevel.WatchesOnly)
            Fire(ref _fellBehind);
        if (_condition.Level == ServiceLevel.None)
            Fire(ref _stalled);
    }
}
