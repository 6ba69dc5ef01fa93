using RaftKv.Diagnostics;
using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

// A scenario can demand a linearizable history, progress, and that some seed reaches a condition.
public sealed partial class ScenarioRun
{
    /// <summary>Keeps attempts that fail at once from spinning while simulated time stands still.</summary>
    private static readonly TimeSpan _pauseBetweenAttempts = TimeSpan.FromMilliseconds(50);

    private readonly List<IScenarioHistory> _histories = [];
    private readonly OrderedDictionary<string, bool> _isReached = [];
    private readonly OrderedDictionary<string, Func<bool>> _unreached = [];
    private readonly List<Action> _invariants = [];
    private readonly List<Expectation> _expectations = [];
    private readonly HashSet<string> _unanswered = [];
    private IReadOnlyList<WrongCall> _contradiction = [];
    private long? _impossibleAnswerTicks;
    private long? _waitStartTicks;
    private string? _unseenDiskError;
    private bool _watchesConditions;
    private int _calls;
    private int _lastingPartitions;

    /// <summary>
    /// Creates a history that must be linearizable. The run checks it when the scenario has ended, and fails at the
    /// first impossible answer. A sweep fails, too, if some kind of call never returns.
    /// </summary>
    /// <param name="model">How the object behaves if its operations run one at a time.</param>
    public ScenarioHistory<TInput, TOutput> History<TState, TInput, TOutput>(IModel<TState, TInput, TOutput> model)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        var history = new ScenarioHistory<TInput, TOutput>(
            this, model.Describe,
            operations => LinearizabilityCheck.FindViolation(this, model, operations, isUsersModel: true));
        _histories.Add(history);
        return history;
    }

    /// <summary>
    /// Demands that a condition is true after every step from now on, and when the scenario has ended.
    /// </summary>
    /// <param name="property">The name in failures, such as "at most one node leads a term".</param>
    /// <param name="condition">Is asked after each callback of a node. It must change nothing.</param>
    /// <param name="details">Describes the state of the system for the failure; null: nothing does.</param>
    public void Always(string property, Func<bool> condition, Func<string>? details = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(property);
        ArgumentNullException.ThrowIfNull(condition);
        NoteCheck(property);
        _invariants.Add(Ask);
        World.Scheduler.CallbackEnded += _ => Ask();

        void Ask()
        {
            if (World.Failure is null && !condition())
                Fail(property, details?.Invoke() ?? "it is not true after this step");
        }
    }

    /// <summary>
    /// Says that some operations are meant never to return. Otherwise a sweep fails if none of them does.
    /// </summary>
    /// <param name="operation">
    /// The name that <see cref="Repeat"/> got, or the kind of a call that the failure names.
    /// </param>
    public void AllowUnanswered(string operation)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(operation);
        _unanswered.Add(operation);
    }

    /// <summary>
    /// Says that some requests are meant to get no answer. Otherwise a sweep fails if a node gets them and never serves
    /// them, or if no reply has the type that the asking node waits for.
    /// </summary>
    /// <typeparam name="TRequest">The type of the requests, or a base type.</typeparam>
    public void AllowUnanswered<TRequest>() => World.Network.Requests.Unanswered.Add(typeof(TRequest));

    /// <summary>
    /// Runs the world until a condition is true, and fails the seed if that takes too long. Call it after
    /// <see cref="RunWithFaults"/>, because no system can make progress under all faults.
    /// </summary>
    /// <param name="property">The name in failures, such as "a leader is elected".</param>
    /// <param name="within">The simulated time that the system gets.</param>
    /// <param name="condition">Is asked at once and after each callback. It must change nothing.</param>
    /// <param name="details">Describes the state of the system for the failure; null: nothing does.</param>
    /// <exception cref="InvalidOperationException">The caller runs inside the world.</exception>
    public void Eventually(string property, TimeSpan within, Func<bool> condition, Func<string>? details = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(property);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(within, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(within, TimeSpan.FromDays(36_525));
        ArgumentNullException.ThrowIfNull(condition);
        RequireOutsideWorld(nameof(Eventually));
        var start = World.Now.Ticks;
        if (World.RunUntil(condition, within) || World.Failure is not null)
            return;
        _waitStartTicks = start;
        string?[] facts =
        [
            $"it has not happened within {Seconds.Duration(within)} after {Seconds.Moment(start)}",
            details?.Invoke(),
            DescribeCutLinks(),
        ];
        Fail(property, string.Join("; ", facts.OfType<string>()));
    }

    /// <summary>
    /// Lets a node try an operation again and again until it succeeds, and fails the seed if that takes too long.
    /// Call it after <see cref="RunWithFaults"/>, when the operations of <see cref="Repeat"/> have stopped.
    /// </summary>
    /// <param name="property">The name in failures, such as "a write succeeds".</param>
    /// <param name="within">The simulated time for all attempts.</param>
    /// <param name="node">The node on whose loop the attempts run, one after the other.</param>
    /// <param name="attempt">Gets the node's platform, and returns whether it has succeeded.</param>
    /// <exception cref="InvalidOperationException">The caller runs inside the world, or the node is down.</exception>
    public void EventuallySucceeds(
        string property, TimeSpan within, SimNode node, Func<NodePlatform, Task<bool>> attempt)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(attempt);
        if (World.Failure is not null)
            return;
        var (hasSucceeded, attempts, lastBegan) = (false, 0, 0L);
        node.Post(async () =>
        {
            while (true)
            {
                (attempts, lastBegan) = (attempts + 1, World.Now.Ticks);
                if (await attempt(node.Platform!))
                    break;
                await Task.Delay(_pauseBetweenAttempts, node.Time);
            }

            hasSucceeded = true;
        });
        Eventually(
            property, within, () => hasSucceeded,
            () => $"{node} began its last attempt, number {attempts}, at {Seconds.Moment(lastBegan)}");
    }

    /// <summary>
    /// Cuts a random minority of the servers off, until <see cref="SimWorld.Heal"/>. The minority cannot send, cannot
    /// receive, or both, or it loses single links. In some seeds, clients still reach it. Call this between
    /// <see cref="RunWithFaults"/> and <see cref="Eventually"/>, if a majority must make progress by itself.
    /// </summary>
    /// <param name="servers">At least three servers.</param>
    /// <param name="isTotal">
    /// True if nothing may pass between the minority and the majority. Use it for a protocol that does not claim to
    /// survive one-way links.
    /// </param>
    /// <returns>
    /// The servers that reach each other and all clients. These are all servers if <c>minimize</c> has left the
    /// partition out.
    /// </returns>
    /// <exception cref="ArgumentException">There are fewer than three servers, or one occurs twice.</exception>
    public IReadOnlyList<SimNode> CutOffMinority(IReadOnlyList<SimNode> servers, bool isTotal = false)
    {
        ArgumentNullException.ThrowIfNull(servers);
        if (servers.Count < 3 || servers.Intersect(World.Nodes).Count() < servers.Count)
            throw new ArgumentException("Name at least three different servers of this run.", nameof(servers));
        var incident = Lanes.Services.LastingPartitions.Incident(++_lastingPartitions);
        if (World.Failure is not null || !World.Decisions.Incidents.TryBegin(incident, World.Now.Ticks))
            return servers;
        var outer = World.Trace.Incident;
        World.Trace.Incident = incident;
        var majority = LastingPartition.Begin(World, servers, isTotal, World.Decisions.Stream(incident));
        World.Trace.Incident = outer;
        return majority;
    }

    /// <summary>
    /// Demands that a condition is true at some moment in at least one seed of a sweep. This shows that the scenario
    /// reaches the case that it is about. Call it before <see cref="RunWithFaults"/>, so that every seed demands it.
    /// </summary>
    /// <param name="name">The name in the failure of the sweep, such as "two proposers compete".</param>
    /// <param name="condition">
    /// Is asked after each callback of a node until it is true, and when the scenario has ended. It must change
    /// nothing.
    /// </param>
    public void Sometimes(string name, Func<bool> condition)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(condition);
        _isReached.TryAdd(name, false);
        if (!_isReached[name])
            _unreached[name] = condition;
        if (!_watchesConditions)
            World.Scheduler.CallbackEnded += _ => AskConditions();
        _watchesConditions = true;
    }

    /// <summary>Records whether this run has shown something that some seed of a sweep must show.</summary>
    internal void NoteReached(string name, bool isReached) =>
        _isReached[name] = isReached || _isReached.GetValueOrDefault(name);

    /// <summary>Records what compiled programs have tried. A user's scenario gets its expectations by itself.</summary>
    internal void NoteExpectation(Expectation expectation) => _expectations.Add(expectation);

    /// <summary>Returns the word that pairs the two lines of a history's call in the trace.</summary>
    internal string NameNextCall() => $"#{++_calls}";

    /// <summary>
    /// Ends the run and its trace at an impossible answer. This replaces any other failure, except for an earlier
    /// answer in another history.
    /// </summary>
    internal void FailAtAnswer(long atTicks, InvariantViolationException failure, IEnumerable<WrongCall> calls)
    {
        if (_impossibleAnswerTicks <= atTicks)
            return;
        (_impossibleAnswerTicks, _contradiction) = (atTicks, [.. calls]);
        World.Scheduler.FailEarlier(atTicks, failure);
    }

    /// <summary>Judges what can only be judged when the scenario has ended.</summary>
    internal void CheckDemands()
    {
        if (World.Failure is not null)
            return;
        AskConditions();
        foreach (var ask in _invariants)
            ask();
        // A shared object explains wrong answers, too.
        World.Network.Sent?.CheckAll();
        if (World.Failure is not null)
            return;
        foreach (var history in _histories)
        {
            NoteCheck(LinearizabilityCheck.Property);
            history.Judge();
        }
    }

    /// <summary>
    /// Looks for exceptions that nobody has seen. One that is older than another failure may be its cause.
    /// </summary>
    internal void CheckTasks()
    {
        if (World.Scheduler.Tasks is not { } tasks)
            return;
        World.Scheduler.FailIfFirst(tasks.FindFailure());
        if (World.Failure is { } failure && tasks.FindDiskError() is { } error && error.AtTicks < failure.AtTicks)
            _unseenDiskError =
                $"; before that, on {error.Node} at {Seconds.Moment(error.AtTicks)}, {error.Cause.Message}";
    }

    /// <summary>
    /// Each named operation that begins must end in some seed, and each kind of call must return in some.
    /// </summary>
    private IEnumerable<Expectation> Expectations()
    {
        var calls = _histories.SelectMany(history => history.Kinds).Where(call => !IsExcused(call.Operation))
            .Distinct().ToArray();
        foreach (var named in _operations.Where(each => each.Begun > 0).GroupBy(each => each.Name))
        {
            var own = Array.FindAll(calls, call => call.Operation == named.Key);
            // An operation may go on for ever after its calls have returned.
            if (own.Length > 0)
                yield return Returns($"a call of \"{named.Key}\" returns", named.Key, own);
            else if (!IsExcused(named.Key))
                yield return new($"the operation \"{named.Key}\" ends", named.Any(each => each.Ended > 0) ? null
                    : $"its task never completes. {Excuse(named.Key)}");
        }

        var withKind = calls.Where(call => call.Kind is not null && !IsExcused(call.Kind));
        foreach (var kind in withKind.GroupBy(call => call.Kind!))
            yield return Returns(CallKind.PropertyOf(kind.Key), kind.Key, kind);

        bool IsExcused(string? name) => name is not null && _unanswered.Contains(name);

        static string Excuse(string name) => $"If you mean that, call run.{nameof(AllowUnanswered)}(\"{name}\").";

        static Expectation Returns(string property, string name, IEnumerable<CallKind> calls) => new(
            property, calls.Any(call => call.HasReturned) ? null
                : $"the history has none of their answers. Does the test call Return? {Excuse(name)}");
    }

    private SeedResult WithDemands(SeedResult result)
    {
        foreach (var (index, history) in _histories.Index())
        {
            var name = index == 0 ? LinearizabilityCheck.HasReturn : $"a call of history {index + 1} returns";
            NoteReached(name, history.Returned > 0);
        }

        var hasHistory = _histories.Count > 0;
        return result with
        {
            Assertions = _isReached,
            Expectations = _schedule.Scenario.RunsUserCode
                ? [.. World.Network.Requests.Expectations(), .. Expectations()]
                : _expectations,
            Contradiction = _contradiction,
            WaitStartTicks = _waitStartTicks,
            Operations = hasHistory ? _histories.Sum(history => history.Calls) : result.Operations,
            UnknownOperations = hasHistory ? _histories.Sum(history => history.Unknown) : result.UnknownOperations,
        };
    }

    private void AskConditions()
    {
        for (var index = _unreached.Count - 1; index >= 0; index--)
        {
            var (name, condition) = _unreached.GetAt(index);
            if (!condition())
                continue;
            _isReached[name] = true;
            _unreached.RemoveAt(index);
        }
    }

    private void RequireOutsideWorld(string method)
    {
        if (World.Scheduler.IsRunning)
            throw new InvalidOperationException(
                $"{method} runs the world. Call it from the scenario itself, and not from a node or a timer.");
    }

    private string? DescribeCutLinks()
    {
        var cut = World.Network.Links.Where(link => !link.IsUp).GroupBy(link => link.From, link => World.Nodes[link.To])
            .Select(receivers => $"from {World.Nodes[receivers.Key]} to {string.Join(' ', receivers)}").ToArray();
        return cut.Length == 0 ? null : $"nothing passes {string.Join(", ", cut)}";
    }
}
