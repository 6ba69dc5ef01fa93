using RaftKv.Classes;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Linearizability;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The calls of all clients, which the checker judges with one instance of the class as the model. The state of the
/// model is the number of commands that this instance has run.
/// </summary>
/// <remarks>
/// Any command may conflict with any other, so a free search would be exponential. So the commands must take effect in
/// the order in which they first occur in the log. That is stricter, and leaves the checker to place the queries.
/// </remarks>
internal sealed class ClassHistory(ScenarioRun run, ClassUnderTest tested) : IModel<int, ClassHistory.Call, KvResult>
{
    private readonly HistoryClock _clock = new(run.World.Scheduler);
    private readonly List<Call> _calls = [];
    private readonly Dictionary<(ClientId, RequestId), Call> _sent = [];
    private readonly List<Call> _logged = [];

    // The snapshot of the model after each number of commands, and its answers there.
    private readonly List<InstanceState> _states = [];
    private readonly Dictionary<(int State, Call Call), KvResult> _answers = [];

    private ClassInstance _model = tested.ReleaseOf(HostedVersion.None).Create(HostedVersion.None);
    private KeyCheck _keys = new(tested, new IdempotencyKeys());
    private bool _isNew = true;
    private LogIndex _applied;
    private long _timeMs;
    private int _protocol;

    public int Initial => 0;

    /// <summary>Whether a version has begun.</summary>
    public bool HasVersion => _timeMs > 0;

    public CallDraws Draws { get; } = new(tested);

    public IReadOnlyList<Call> Calls => _calls;

    public static bool AreEqual(in KvResult one, in KvResult other) =>
        one.Status == other.Status && one.Succeeded == other.Succeeded
        && one.Value.GetValueOrDefault().Span.SequenceEqual(other.Value.GetValueOrDefault().Span);

    /// <summary>Lets the model begin with the state of a backup.</summary>
    public void BeginWith(KvState backup, ReplicatedClass code)
    {
        var inherited = backup.Class;
        _protocol = backup.Format.Protocol;
        _timeMs = inherited.TimeMs;
        _isNew = inherited.Commands == 0;
        _model = inherited.IsUsed
            ? code.Load(inherited.Object.Instance.Save(), inherited.Version)
            : code.Create(HostedVersion.None);
        _keys = new KeyCheck(tested, inherited.IsUsed ? new InstanceState(_model).Load().Keys : _model.Keys);
    }

    public Call Begin(int client, KvRequest request)
    {
        var text = $"c{client}.{_calls.Count + 1} {tested.Describe(request)}";
        _calls.Add(new Call(client, request, text, _clock.Call()));
        return _calls[^1];
    }

    public void Return(Call call, in KvResult result)
    {
        call.Result = result;
        call.ReturnedAt = _clock.Return();
        Draws.Returned(call.Request, result);
    }

    /// <summary>Notes the ids under which a Clerk sends a command.</summary>
    public void Sending(KvCommand command) => _sent[(command.ClientId, command.RequestId)] =
        _calls.FindLast(call => ReferenceEquals(call.Request, command.Request))!;

    /// <summary>Notes the place of a command in the log. Call it for each entry that a server applies.</summary>
    public void Applied(LogIndex index, KvCommand command, in KvResult result)
    {
        if (index <= _applied)
            return;
        _applied = index;
        _protocol = Math.Max(_protocol, command.Parts.Protocol);
        if (command.Operation != KvOperation.Call)
            return;
        _timeMs = Math.Max(_timeMs, command.Parts.Class?.TimeMs ?? 0);
        if (result.Status != KvStatus.Ok || !LeaderCalls.MayChangeState(command.Request))
            return;
        // No client waits for the leader's own call, so it may take effect at any time in its place in the log.
        var call = LeaderCalls.Include(command.Request)
            ? new Call(-1 - _logged.Count, command.Request, $"{command.Key.Quoted()}", _clock.Call())
            : _sent[(command.ClientId, command.RequestId)];
        if (call.Position is not null)
            return;
        call.Input = new CallInput(
            _logged.Count, _timeMs, command.Parts.Class?.Seed ?? 0,
            ChecksTimers: _protocol >= RecordedFormat.OfCheckedRecords)
        {
            Client = command.Parts.Caller?.NamedUser ?? 0,
        };
        call.Position = _logged.Count;
        _logged.Add(call);
    }

    /// <param name="latest">The last state of the servers.</param>
    /// <param name="withoutDrift">Undoes what an <see cref="IClassDrift"/> has changed.</param>
    public void Judge(InstanceState? latest, Func<InstanceState, InstanceState> withoutDrift)
    {
        if (_logged.Find(call => call.HasFailed) is { } denied)
            run.Fail("a failed call is not applied", $"{denied} is in the log, but its client was told otherwise");
        _states.Add(new InstanceState(_model));
        foreach (var (position, call) in _logged.Index())
            _answers.Add((position, call), Advance(call));

        if (latest is not null && withoutDrift(latest).DifferenceFrom(withoutDrift(_states[^1])) is { } difference)
            run.Fail("a command is applied once", $"the servers and one instance differ in {difference}");
        Operation<Call, KvResult>[] history =
            [.. _calls.Union(_logged).Where(call => call.Result is not null
                || call.Position is not null).Select(OperationOf)];
        if (run.World.Failure is not null || LinearizabilityCheck.FindViolation(run, this, history) is not { } found)
            return;
        var calls = found.Excerpt.Select(index => new WrongCall(history[index].Input.Name, history[index].Client));
        var reason = found.Sentence;
        run.Demands.FailAtAnswer(found.At, new InvariantViolationException("linearizability", reason), calls);
    }

    public bool Step(int state, Call input, Outcome<KvResult> outcome, out int next)
    {
        next = input.Request.IsReadOnly ? state : state + 1;
        if (!input.Request.IsReadOnly && input.Position != state)
            return false;
        if (!_answers.ContainsKey((state, input)))
            _answers.Add((state, input), _states[state].Load().Run(input.Request).Result);
        return !outcome.IsKnown
            || ObservedCall.HaveEqualValues(tested.Class, input.Request, _answers[(state, input)], outcome.Value);
    }

    public bool IsReadOnly(Call input, Outcome<KvResult> outcome) => input.Request.IsReadOnly;

    public string Describe(Call input, Outcome<KvResult> outcome) =>
        $"{input}" + (outcome.IsKnown ? $" = {tested.Describe(input.Request, outcome.Value)}" : "");

    private KvResult Advance(Call call)
    {
        if (call.Request.Key == LeaderCalls.Upgrade.Key)
        {
            var version = HostedVersion.Decode(call.Request.Value.Span);
            var code = tested.ReleaseOf(version);
            if (version.Number > _model.Rules.Number)
            {
                _model = _isNew
                    ? code.Create(version)
                    : code.Load(_model.Save(), _model.Rules.Version).Upgrade(version, call.Input.ChecksTimers);
            }

            _states.Add(new InstanceState(_model));
            return default;
        }

        _isNew = false;
        var observed = ObservedCall.Run(_model, call.Request, call.Input);
        if (_keys.ProblemOf(call.Request, call.Input, _states[^1], observed) is { } problem)
            run.Fail(KeyCheck.Property, $"{call}: {problem}");
        _states.Add(observed.State);
        return observed.Outcome.Result;
    }

    private static Operation<Call, KvResult> OperationOf(Call call) => call.Result is { } result
        ? new(call.Client, call, result, call.CalledAt, call.ReturnedAt)
        : new(call.Client, call, call.CalledAt);

    /// <summary>One call of a client, with all its attempts.</summary>
    internal sealed class Call(int client, KvRequest request, string text, long calledAt)
    {
        public int Client => client;

        /// <summary>Its name in the trace, such as <c>c1.7</c>.</summary>
        public string Name => text.Split(' ')[0];

        public KvRequest Request => request;

        public long CalledAt => calledAt;

        /// <summary>The time and the seed that the log has given a command.</summary>
        public CallInput Input { get; set; }

        public long ReturnedAt { get; set; }

        /// <summary>The answer; null if the client has got none.</summary>
        public KvResult? Result { get; set; }

        /// <summary>Whether the client was told that the call was not applied.</summary>
        public bool HasFailed { get; set; }

        /// <summary>The number of commands before it in the log; null if it is not there.</summary>
        public int? Position { get; set; }

        public override string ToString() => text;
    }
}
