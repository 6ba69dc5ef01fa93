using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Answers the queries of a class outside the loop. A slow query would outlast its client's attempt, and the client
/// would try it at the next server. So reports of progress keep the client waiting. If that is not possible, the client
/// is told to ask again, and its retry gets the result of the first run.
/// </summary>
internal sealed class ClassQueries(
    Replica<KvResult> replica, KvStateMachine machine, ReadGate gate, Referral referral, LiveSettings settings,
    TimeProvider time, TimeSpan pause) : IDisposable
{
    /// <summary>A query has its arguments twice: in its run or its topic, and in its latest attempt.</summary>
    private const int CopiesOfArguments = 2;

    /// <summary>Arguments up to this length reserve no memory, so they never wait for longer ones.</summary>
    private const int ShortArgumentBytes = 256;

    /// <summary>The most queries before commands get their turn again.</summary>
    private const int MaxBatch = 16;

    /// <summary>How long an attempt waits for its result. This is far less than its timeout.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(100);

    private static readonly KvReply _stillRuns = new(KvStatus.Busy, "the query still runs");

    // The runs that a retry can find, with a result or without.
    private readonly Dictionary<ClientId, Run> _known = [];

    // The runs without a result, and those of them that are ready for the worker.
    private readonly LinkedList<Run> _open = [];
    private readonly FairQueue<Run> _ready = new();
    private int _kept;
    private bool _hasBatch;

    public ClassWaiters Waiters => field ??= new(replica, machine, gate, referral, time, pause, RunSharedAsync);

    /// <summary>The number of queries that have no result yet.</summary>
    public int OpenCount => _open.Count;

    private ClassState State => machine.State.Class;

    /// <summary>How long a client may take to ask again.</summary>
    private TimeSpan RetryTime => replica.Raft.Options.MemberCallTimeout;

    public async Task<KvReply> AnswerAsync(KvCommand command, RpcReply? client)
    {
        if (_known.TryGetValue(command.ClientId, out var begun))
            return await WaitAsync(begun, client);
        var length = command.Request.Value.Length;
        using var arguments = gate.TryReserve(length <= ShortArgumentBytes ? 0 : CopiesOfArguments * length);
        if (arguments is null)
            return gate.RefuseOverload();
        if (gate.RefusalOf(await gate.PassBarrierAsync(command.Consistency)) is { } refusal)
            return refusal;
        if (command.Key == HostedVersion.Question.Key)
            return new KvReply(new KvResult(KvStatus.Ok, State.Version.Encode()));
        if ((settings.Limits.Problem(command.Request) ?? State.WhyUnknown(command.Request)) is { } problem)
            return new KvReply(KvStatus.Rejected, problem);
        if (_open.Count >= machine.Sizes.QueuedQueries || client is { IsUnwanted: true })
            return gate.RefuseOverload();
        if (command.Request.Time > TimeSpan.Zero)
            return await Waiters.WaitAsync(command.Request, client);
        var run = _known.GetValueOrDefault(command.ClientId) ?? Begin(command, client, arguments.Move());
        return await WaitAsync(run, client);
    }

    public void Dispose()
    {
        Waiters.Dispose();
        foreach (var run in _open.ToArray())
            End(run, referral.To(NodeId.None));
        foreach (var run in _known.Values.ToArray())
            Forget(run);
    }

    private Task<KvReply> RunSharedAsync(KvRequest query)
    {
        var command = new KvCommand(query, default, new RequestId(1), new RequestId(1));
        return WaitAsync(Begin(command, client: null, arguments: null), client: null);
    }

    private Run Begin(KvCommand command, IClientFlow? client, MemoryHold? arguments)
    {
        var run = new Run(command, arguments) { Client = client };
        if (command.ClientId != default)
            _known.Add(command.ClientId, run);
        run.Node = _open.AddLast(run);
        Enqueue(run);
        return run;
    }

    private void Enqueue(Run run)
    {
        _ready.Enqueue(run, run.Client?.Connection);
        RunBatchSoon();
    }

    private void EnqueueAfter(Task congestion, Run run)
    {
        run.HasSlowClient = true;
        replica.Background.Run(_ => congestion, then: () => Enqueue(run));
    }

    private async Task<KvReply> WaitAsync(Run run, IClientFlow? client)
    {
        run.Client = client;
        var reply = run.Reply;
        if (reply is null)
        {
            var attempt = new TaskCompletionSource<KvReply>();
            run.Attempt?.TrySetResult(_stillRuns);
            run.Attempt = attempt;
            using var timer = time.CreateIdleTimer(() => AskToRetry(run, attempt));
            timer.FireIn(_patience);
            reply = await attempt.Task;
        }
        else
        {
            while (client?.Congestion() is { } congestion)
                await congestion;
        }

        if (!ReferenceEquals(reply, _stillRuns))
            Forget(run);
        return reply;
    }

    private void AskToRetry(Run run, TaskCompletionSource<KvReply> attempt)
    {
        if (run.Command.ClientId == default || run.HasSlowClient)
            return;
        // A retry would bring all the arguments again, and on a slow link too late.
        if (run.Client is RpcReply client && client.TryHold())
            return;
        run.AskedToRetryAt = time.GetTimestamp();
        attempt.TrySetResult(_stillRuns);
    }

    private void Forget(Run run)
    {
        if (_known.GetValueOrDefault(run.Command.ClientId) == run)
            _known.Remove(run.Command.ClientId);
        run.Arguments?.Dispose();
        if (run.Result is null)
            return;
        run.Result.Dispose();
        run.Result = null;
        _kept--;
    }

    private void RunBatchSoon()
    {
        if (_hasBatch || _ready.Count == 0)
            return;
        _hasBatch = true;
        replica.Background.Run(GiveBatchToWorkerAsync);
    }

    private async Task GiveBatchToWorkerAsync(CancellationToken stopping)
    {
        // The worker asks for the replica's turn after this call, and commands must get that turn first.
        await Task.Yield();
        await Task.Yield();
        if (stopping.IsCancellationRequested)
            return;
        var batch = TakeBatch();
        if (batch.Count == 0)
        {
            _hasBatch = false;
            return;
        }

        var state = State;
        var input = new CallInput(state.Commands);
        var revision = machine.Revision;
        var maxBytes = machine.Sizes.QueryBatchBytes;
        state.Object.Worker.Add(() => RunOnWorker(batch, state, input, maxBytes), OnDone, PauseCause.Queries);

        void OnDone(List<CallOutcome> outcomes)
        {
            _hasBatch = false;
            foreach (var run in batch.Skip(outcomes.Count))
                Enqueue(run);
            RunBatchSoon();
            foreach (var (run, outcome) in batch.Zip(outcomes))
            {
                state.ReportFailure(run.Command.Request, outcome);
                var isStale = run.Command.Consistency == ReadConsistency.Stale;
                End(run, new KvReply(outcome.Result with { Revision = revision, IsStale = isStale }));
            }
        }
    }

    /// <summary>Takes the next queries. Those of a congested client wait, and unwanted ones are dropped.</summary>
    private List<Run> TakeBatch()
    {
        var batch = new List<Run>();
        while (batch.Count < MaxBatch && _ready.TryDequeue(out var run))
        {
            if (!IsWanted(run))
                Drop(run);
            else if (run.Client?.Congestion() is { } congestion)
                EnqueueAfter(congestion, run);
            else
                batch.Add(run);
        }

        return batch;
    }

    /// <summary>A caller has gone if it says so, if its connection has closed, or if it has not asked again.</summary>
    private bool IsWanted(Run run) => run.Attempt is { Task.IsCompleted: true }
        ? _kept < machine.Sizes.KeptQueryResults && time.GetElapsedTime(run.AskedToRetryAt) < RetryTime
        : run.Client is not ({ IsUnwanted: true } or RpcReply { IsCancelled: true });

    /// <summary>Ends a run without a result. A retry that comes all the same begins a new one.</summary>
    private void Drop(Run run)
    {
        _open.Remove(run.Node!);
        run.Reply = _stillRuns;
        Forget(run);
        run.Attempt?.TrySetResult(_stillRuns);
    }

    private static List<CallOutcome> RunOnWorker(List<Run> batch, ClassState state, CallInput input, int maxBytes)
    {
        var outcomes = new List<CallOutcome>(batch.Count);
        var bytes = 0L;
        while (outcomes.Count < batch.Count && bytes < maxBytes)
        {
            var outcome = state.Object.Instance.Run(batch[outcomes.Count].Command.Request, input);
            bytes += outcome.Result.Value?.Length ?? 0;
            outcomes.Add(outcome);
        }

        return outcomes;
    }

    private void End(Run run, KvReply reply)
    {
        if (run.Reply is not null)
            return;
        _open.Remove(run.Node!);
        run.Reply = reply;
        if (run.Attempt?.TrySetResult(reply) != true && !replica.IsStopped)
            replica.Background.Run(_ => KeepForRetryAsync(run, reply));
    }

    /// <summary>Keeps a result for as long as its client may take to ask again.</summary>
    private async Task KeepForRetryAsync(Run run, KvReply reply)
    {
        var result = run.Result = new KeptResult(gate);
        run.Reply = result.Keep(reply);
        _kept++;
        await Task.Delay(RetryTime, time);
        Forget(run);
    }

    private sealed class Run(KvCommand command, MemoryHold? arguments)
    {
        public KvCommand Command => command;

        public MemoryHold? Arguments => arguments;

        public long AskedToRetryAt { get; set; }

        public LinkedListNode<Run>? Node { get; set; }

        /// <summary>The client's latest attempt, and where its reply goes.</summary>
        public TaskCompletionSource<KvReply>? Attempt { get; set; }

        public IClientFlow? Client { get; set; }

        /// <summary>Whether the run has waited for its client, who would not take a kept result either.</summary>
        public bool HasSlowClient { get; set; }

        public KvReply? Reply { get; set; }

        /// <summary>Counts the reply while it waits for a retry.</summary>
        public KeptResult? Result { get; set; }
    }
}
