using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Reports what one incarnation of a server does to the checks and to the trace.</summary>
/// <param name="checks">The checks over all servers.</param>
/// <param name="scheduler">The scheduler of the server's world.</param>
/// <param name="state">Returns the present state of the state machine.</param>
internal class ReplicaChecks(ClusterChecks checks, Scheduler scheduler, Func<ReplicaState> state) : ReplicaObserver
{
    private const int MessagesPerSample = 64;

    private Raft? _raft;
    private FlowLimits? _limits;
    private int _messages;
    private Func<long?>? _clock;
    private (Role Role, Term Term, LogIndex Commit) _traced;
    private (Role, Term, LogIndex Commit, LogIndex Last, Term LastTerm, LogIndex Durable)? _shape;
    private NodeState? _shown;

    /// <summary>The server's group, for the trace.</summary>
    public GroupId Group { get; init; }

    /// <inheritdoc cref="Started(Raft)"/>
    public virtual void Started(KvServer server)
    {
        // A value may turn out to be unreadable in the middle of a turn, when the log has already changed.
        server.Replica.Failed += failure =>
        {
            if (failure is IOException)
                TurnEnded();
        };
        // After a power loss, the host's clock may begin anew.
        var loop = scheduler.Current;
        _clock = () => loop is { IsStopped: false } && !server.Replica.IsStopped ? server.Replica.Clock : null;
        _limits = new FlowLimits(server);
        server.Replica.Leadership.HandingOver += new HandOverPace(server.Replica.Raft, scheduler).HandingOver;
        Started(server.Replica.Raft);
    }

    /// <summary>Call this when the server has recovered, before it does anything else.</summary>
    public void Started(Raft raft)
    {
        _raft = raft;
        Show(raft);
        checks.Started(raft, state(), _clock, scheduler.Current?.Uptime ?? TimeSpan.Zero);
        TurnEnded();
    }

    /// <summary>
    /// Call this when the server has stopped and its node goes on. It may have stopped in the middle of a turn, which
    /// then ends after the server has started again.
    /// </summary>
    public void Stopped()
    {
        TurnEnded();
        _raft = null;
    }

    public override void Sending(in Message message)
    {
        Show(_raft!);
        checks.Sending(_raft!, message);
        _limits?.Sending(message);
        if (message is { Kind: MessageKind.AppendEntries, AppendEntries.Entries.IsEmpty: false }
            && message.AppendEntries.PrevIndex < _raft!.Log.BaseIndex)
            checks.Situations.Reach(Situation.SpilledEntriesSent);
        var isRejection = message.Kind == MessageKind.AppendReply && !message.AppendReply.Accepted;
        var isSampled = _messages++ % MessagesPerSample == 0;
        if (isSampled || isRejection)
            Encodings.Check(message);
        if (isSampled)
            _limits?.CheckLogBytes();
    }

    public override void Applied(in LogEntry entry)
    {
        Show(_raft!);
        checks.Applied(_raft!, entry, state());
    }

    public override void Restored(SnapshotId snapshot) => checks.Restored(_raft!, snapshot.Index, state());

    /// <summary>No simulated server forges messages, so a refused message shows a bug.</summary>
    public override void Refused(Notice refusal)
    {
        if (refusal is not { Kind: NoticeKind.ImpossibleMessage, Value: >= Faults.WrongMessage.Term })
            throw new InvariantViolationException("messages make sense", $"{_raft!.Id} refused {refusal}");
    }

    public override void ReadDecided(in ReadResult read)
    {
        if (read.ByLease && _raft is { Options.LeaseReads: false })
            throw new InvariantViolationException(
                "a read is confirmed", $"{_raft.Id} answers a read without asking a majority, and it takes no leases");
        if (read.ByLease)
            checks.Situations.Reach(Situation.ReadByLease);
        if (read.Status == ReadStatus.Ready)
            scheduler.Record(scheduler.Current, TraceKind.Read, read.Index.Value, read.ByLease ? 1 : 0,
                $"served by {(read.ByLease ? "lease" : "ReadIndex")} once index {read.Index} is applied");
    }

    public override void TurnEnded()
    {
        if (_raft is null)
            return;
        Show(_raft);
        checks.Observe(_raft);
        _limits?.TurnEnded();
        var now = (_raft.Role, _raft.Term, _raft.CommitIndex);
        if (now == _traced)
            return;
        _traced = now;
        scheduler.Record(scheduler.Current, TraceKind.State, ((long)_raft.Role << 56) | _raft.Term.Value,
            _raft.CommitIndex.Value,
            $"{(Group == GroupId.First ? "" : $"{Group}: ")}{_raft.Role} in term {_raft.Term}, "
            + $"commit {_raft.CommitIndex}, last {_raft.LastIndex}, durable {_raft.DurableIndex}");
    }

    /// <summary>Call this before a check, so that the picture shows the state that the check refuses.</summary>
    private void Show(Raft raft)
    {
        if (scheduler is not { Trace.States: { } states, Current: { } loop })
            return;
        var shape = (raft.Role, raft.Term, raft.CommitIndex, raft.LastIndex, raft.Log.LastTerm, raft.DurableIndex);
        if (shape == _shape)
            return;
        (_shape, _shown) = (shape, RaftState.Of(raft, _shown));
        states.Add(new StateChange(scheduler.NowTicks, loop.Name, _shown, (int)Group.Value));
    }
}
