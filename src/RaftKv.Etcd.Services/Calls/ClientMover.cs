using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>Sends the clients of a member that is not current to the other members.</summary>
/// <remarks>
/// Each refusal waits for a heartbeat interval. If no member can serve, the hundred attempts of etcd's Go client then
/// outlast an election. And a member that recovers meanwhile keeps its clients.
/// </remarks>
internal sealed class ClientMover : IDisposable
{
    private readonly ReplicaCondition _condition;
    private readonly PendingProposals<KvResult> _proposals;
    private readonly TimeProvider _time;
    private readonly TimeSpan _delay;
    private readonly ITimer _timer;
    private CancellationTokenSource _leaving = new();
    private CancellationTokenSource _fellBehind = new();

    public ClientMover(Replica<KvResult> replica, TimeProvider time)
    {
        _condition = replica.Condition;
        _proposals = replica.Proposals;
        _time = time;
        _delay = replica.Raft.Options.HeartbeatInterval;
        _timer = time.CreateIdleTimer(() => Fire(ref _fellBehind));
        _condition.ServingChanged += OnServingChanged;
    }

    /// <inheritdoc cref="ReplicaCondition.Serves"/>
    public bool Serves => _condition.Serves;

    /// <summary>Ends shortly before <see cref="FellBehind"/>, so that a stream can send its last responses.</summary>
    public CancellationToken Leaving => _leaving.Token;

    /// <summary>Ends the next time that the calls which wait for this member's state must go elsewhere.</summary>
    public CancellationToken FellBehind => _fellBehind.Token;

    /// <summary>Whether this member has what a call needs.</summary>
    public bool Admits(MemberNeed need)
    {
        if (need == MemberNeed.Leader)
            _condition.NoteClient();
        return Serves || need switch
        {
            MemberNeed.None => true,
            MemberNeed.FirstRead => _condition.HasServed,
            MemberNeed.Leader => _condition.HasServed && _condition.ReachesLeader,
            _ => false,
        };
    }

    /// <summary>Refuses a request if this member lacks what it needs. Nothing of it may be proposed yet.</summary>
    /// <exception cref="EtcdException">The client should try another member.</exception>
    public ValueTask RequireAsync(MemberNeed need, Call call) => Admits(need) ? default : RefuseLaterAsync(need, call);

    public void Dispose()
    {
        _condition.ServingChanged -= OnServingChanged;
        _timer.Dispose();
    }

    private static void Fire(ref CancellationTokenSource source)
    {
        var fired = source;
        source = new CancellationTokenSource();
        fired.Cancel();
    }

    private async ValueTask RefuseLaterAsync(MemberNeed need, Call call)
    {
        // All members may have just started. Then no other one would do better.
        do
        {
            await Task.Delay(_delay, _time, call.Cancellation);
        }
        while (_condition.AwaitsFirstElection);

        if (Admits(need))
            return;
        // etcd's alerts expect a write without a leader to count.
        if (need == MemberNeed.Leader)
            _proposals.CountFailed();
        throw EtcdException.Elsewhere();
    }

    private void OnServingChanged()
    {
        if (Serves)
        {
            _timer.Stop();
            return;
        }

        _timer.FireIn(_delay);
        Fire(ref _leaving);
    }
}
