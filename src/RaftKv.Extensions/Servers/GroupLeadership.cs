using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>The leader of one group. The loop updates it, and any thread may ask.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal sealed class GroupLeadership
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<CancellationToken> _gained = NewTerm();
    private (Term Term, CancellationTokenSource Lost)? _own;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Member? _leader;
    private volatile bool _hasEnded;

    /// <summary>Whether the replica has stopped, or will never start.</summary>
    public bool HasEnded => _hasEnded;

    public Member? Leader
    {
        get
        {
            lock (_gate)
                return _leader;
        }
    }

    /// <summary>Completes when this node leads, with a token for the end of that term.</summary>
    public Task<CancellationToken> Gained
    {
        get
        {
            lock (_gate)
                return _gained.Task;
        }
    }

    /// <summary>Completes at the next change of the role, the term, the leader or the members, or at the end.</summary>
    public Task Changed
    {
        get
        {
            lock (_gate)
                return _changed.Task;
        }
    }

    /// <summary>Follows a replica until it stops. Call it on the loop.</summary>
    public void Follow<TResult>(Replica<TResult> replica)
    {
        replica.Notices.Changed += () => Update(replica.Raft);
        replica.Ended += End;
        Update(replica.Raft);
        if (replica.IsStopped)
            End();
    }

    /// <summary>Ends the term of this node, and the waits for a later one.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            _leader = null;
            LoseLead();
            _gained.TrySetCanceled();
            _changed.TrySetResult();
        }
    }

    private static TaskCompletionSource<CancellationToken> NewTerm() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Update(Raft raft)
    {
        lock (_gate)
        {
            if (_hasEnded)
                return;
            _leader = raft.Configuration.Find(raft.Leader);
            _changed.SetResult();
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            var leads = raft.Role == Role.Leader;
            if (!leads || _own?.Term != raft.Term)
                LoseLead();
            if (!leads || _own is not null)
                return;
            var lost = new CancellationTokenSource();
            _own = (raft.Term, lost);
            _gained.SetResult(lost.Token);
        }
    }

    private void LoseLead()
    {
        if (_own is not var (_, lost))
            return;
        _own = null;
        _gained = NewTerm();
        // The callbacks are the user's, so they must not run on the loop.
        _ = lost.CancelAsync();
    }
}
