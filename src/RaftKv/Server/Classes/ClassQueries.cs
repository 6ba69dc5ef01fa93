using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Answers the queries of a class outside the loop. A slow query would outlast its client's attempt, and the client
/// would try it at the next server. So the client is told to ask again, and its retry gets the result of the first run.
/// </summary>
internal sealed class ClassQueries(KvServer server, Referral referral, TimeSpan pause) : IDisposable
{
    /// <summary>The most results that wait for a retry. Beyond it, an attempt waits for its result.</summary>
    private const int MaxKept = 32;

    /// <summary>The most queries that wait for the worker.</summary>
    private const int MaxQueued = 4096;

    /// <summary>The most queries before commands get their turn again.</summary>
    private const int MaxBatch = 16;

    /// <summary>Far less than the time-out of an attempt.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(100);

    private static readonly KvReply _stillRuns = new(KvStatus.Busy, "the query still runs");
    private static readonly KvReply _tooMany = new(KvStatus.Busy, "too many reads are waiting for this server");

    private readonly Dictionary<ClientId, Run> _kept = [];
    private readonly List<Run> _queued = [];

    public ClassWaiters Waiters => field ??= new ClassWaiters(server, referral, pause, RunSharedAsync);

    private ClassState State => server.StateMachine.State.Class;

    public async Task<KvReply> AnswerAsync(KvCommand command, RpcReply? client)
    {
        if (_kept.TryGetValue(command.ClientId, out var begun))
            return await WaitAsync(begun);
        if (await PassBarrierAsync(command.Consistency) is { } refusal)
            return refusal;
        if (command.Key == HostedVersion.Question.Key)
            return new KvReply(new KvResult(KvStatus.Ok, State.Version.Encode()));
        if ((server.Limits.Problem(command.Request) ?? State.WhyUnknown(command.Request)) is { } problem)
            return new KvReply(KvStatus.Rejected, problem);
        if (_queued.Count >= MaxQueued || client is { IsUnwanted: true })
            return _tooMany;
        return command.Request.Time > TimeSpan.Zero
            ? await Waiters.WaitAsync(command.Request, client)
            : await WaitAsync(Enqueue(command));
    }

    public void Dispose()
    {
        Waiters.Dispose();
        foreach (var run in _queued.ToArray())
            End(run, referral.To(NodeId.None));
    }

    private Task<KvReply> RunSharedAsync(KvRequest query) =>
        WaitAsync(Enqueue(new KvCommand(query, default, new RequestId(1), new RequestId(1))));

    private Run Enqueue(KvCommand command)
    {
        var run = new Run(command);
        _queued.Add(run);
        if (_queued.Count == 1)
            RunBatchSoon();
        return run;
    }

    /// <returns>Why this server cannot answer; <see langword="null"/> if its state is recent enough.</returns>
    private async Task<KvReply?> PassBarrierAsync(ReadConsistency consistency)
    {
        var replica = server.Replica;
        var isStale = consistency == ReadConsistency.Stale;
        // A cluster that began with a restore was never empty.
        if (isStale && replica.Raft.IsBlank)
            return referral.To(replica.Raft.Leader);
        var outcome =
            await (isStale ? replica.ReadStaleAsync() : replica.ReadAsync(consistency == ReadConsistency.Lease));
        return outcome.Status switch
        {
            ReadStatus.Ready => null,
            ReadStatus.Busy => _tooMany,
            _ => referral.To(outcome.Leader),
        };
    }

    private async Task<KvReply> WaitAsync(Run run)
    {
        var id = run.Command.ClientId;
        var reply = run.Reply;
        if (reply is null)
        {
            var attempt = new TaskCompletionSource<KvReply>();
            run.Attempt?.TrySetResult(_stillRuns);
            run.Attempt = attempt;
            using var timer = server.Node.Time.CreateIdleTimer(() =>
            {
                if (id != default && (_kept.ContainsKey(id) || (_kept.Count < MaxKept && _kept.TryAdd(id, run))))
                    attempt.TrySetResult(_stillRuns);
            });
            timer.FireIn(_patience);
            reply = await attempt.Task;
        }

        if (!ReferenceEquals(reply, _stillRuns))
            _kept.Remove(id);
        return reply;
    }

    private async void RunBatchSoon()
    {
        // The worker asks for the replica's turn after this call, and commands must get that turn first.
        await Task.Yield();
        await Task.Yield();
        if (server.Replica.IsStopped)
            return;
        var batch = _queued.Take(MaxBatch).ToArray();
        var state = State;
        var input = new CallInput(state.Commands);
        var revision = server.StateMachine.Revision;
        state.Object.Worker.Add(
            () => Array.ConvertAll(batch, run => state.Object.Instance.Run(run.Command.Request, input)),
            outcomes =>
            {
                _queued.RemoveRange(0, batch.Length);
                if (_queued.Count > 0)
                    RunBatchSoon();
                foreach (var (run, outcome) in batch.Zip(outcomes))
                {
                    if (outcome.Failure is { } failure)
                        state.Threw?.Invoke(run.Command.Request, failure);
                    var isStale = run.Command.Consistency == ReadConsistency.Stale;
                    End(run, new KvReply(outcome.Result with { Revision = revision, IsStale = isStale }));
                }
            });
    }

    private async void End(Run run, KvReply reply)
    {
        run.Reply = reply;
        if (run.Attempt?.TrySetResult(reply) == true || server.Replica.IsStopped)
            return;
        await Task.Delay(server.Replica.Raft.Options.MemberCallTimeout, server.Node.Time);
        _kept.Remove(run.Command.ClientId);
    }

    private sealed class Run(KvCommand command)
    {
        public KvCommand Command => command;

        /// <summary>The client's latest attempt.</summary>
        public TaskCompletionSource<KvReply>? Attempt { get; set; }

        public KvReply? Reply { get; set; }
    }
}
