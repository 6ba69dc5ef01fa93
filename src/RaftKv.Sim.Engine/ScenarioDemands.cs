using RaftKv.Diagnostics;
using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// Judges what a scenario demands of one run: linearizable histories, invariants, progress, and conditions that some
/// seed must reach. <see cref="ScenarioRun"/> documents each demand.
/// </summary>
internal sealed class ScenarioDemands(ScenarioRun run, IReadOnlyList<RepeatedOperation> operations, bool runsUserCode)
{
    /// <summary>Keeps attempts that fail at once from spinning while simulated time stands still.</summary>
    private static readonly TimeSpan _pauseBetweenAttempts = TimeSpan.FromMilliseconds(50);

    private readonly List<IScenarioHistory> _histories = [];
    private readonly OrderedDictionary<string, bool> _isReached = [];
    private readonly OrderedDictionary<string, Func<bool>> _unreached = [];
    private readonly List<Action> _invariants = [];
    private readonly OrderedDictionary<string, long> _eventsBeforeInvariant = [];
    private readonly List<Expectation> _expectations = [];
    private readonly HashSet<string> _unanswered = [];
    private IReadOnlyList<WrongCall> _contradiction = [];
    private long? _impossibleAnswerTicks;
    private long? _waitStartTicks;
    private string? _unseenDiskError;
    private bool _watchesConditions;
    private int _calls;

    private SimWorld World => run.World;

    public ScenarioHistory<TInput, TOutput> History<TState, TInput, TOutput>(IModel<TState, TInput, TOutput> model)
        where TInput : notnull
    {
        var history = new ScenarioHistory<TInput, TOutput>(
            run, model.Describe,
            calls => LinearizabilityCheck.FindViolation(run, model, calls, isUsersModel: true));
        _histories.Add(history);
        return history;
    }

    public void Always(string property, Func<bool> condition, Func<string>? details)
    {
        run.NoteCheck(property);
        _invariants.Add(Ask);
        _eventsBeforeInvariant.TryAdd(property, World.Scheduler.EventCount);
        World.Scheduler.CallbackEnded += _ => Ask();

        void Ask()
        {
            if (World.Failure is null && !condition())
                run.Fail(property, details?.Invoke() ?? "it is not true after this step");
        }
    }

    public void AllowUnanswered(string operation) => _unanswered.Add(operation);

    public void Eventually(string property, TimeSpan within, Func<bool> condition, Func<string>? details)
    {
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
        run.Fail(property, string.Join("; ", facts.OfType<string>()));
    }

    public void EventuallySucceeds(
        string property, TimeSpan within, SimNode node, Func<NodePlatform, Task<bool>> attempt)
    {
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
        run.Eventually(
            property, within, () => hasSucceeded,
            () => $"{node} began its last attempt, number {attempts}, at {Seconds.Moment(lastBegan)}");
    }

    public void Sometimes(string name, Func<bool> condition)
    {
        _isReached.TryAdd(name, false);
        if (!_isReached[name])
            _unreached[name] = condition;
        if (!_watchesConditions)
            World.Scheduler.CallbackEnded += _ => AskConditions();
        _watchesConditions = true;
    }

    /// <summary>Records whether this run has shown something that some seed of a sweep must show.</summary>
    public void NoteReached(string name, bool isReached) =>
        _isReached[name] = isReached || _isReached.GetValueOrDefault(name);

    /// <summary>Records what compiled programs have tried. A user's scenario gets its expectations by itself.</summary>
    public void NoteExpectation(Expectation expectation) => _expectations.Add(expectation);

    /// <summary>Returns the word that pairs the two lines of a history's call in the trace.</summary>
    public string NameNextCall() => $"#{++_calls}";

    /// <summary>
    /// Ends the run and its trace at an impossible answer. This replaces any other failure, except for an earlier
    /// answer in another history.
    /// </summary>
    public void FailAtAnswer(long atTicks, InvariantViolationException failure, IEnumerable<WrongCall> calls)
    {
        if (_impossibleAnswerTicks <= atTicks)
            return;
        (_impossibleAnswerTicks, _contradiction) = (atTicks, [.. calls]);
        World.Scheduler.FailEarlier(atTicks, failure);
    }

    /// <summary>Judges what can only be judged when the scenario has ended.</summary>
    public void CheckAtEnd()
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
            run.NoteCheck(LinearizabilityCheck.Property);
            history.Judge();
        }
    }

    /// <summary>
    /// Looks for exceptions that nobody has seen. One that is older than another failure may be its cause.
    /// </summary>
    public void CheckTasks()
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
        foreach (var named in operations.Where(each => each.Begun > 0).GroupBy(each => each.Name))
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

    /// <summary>The slips that a correct test could have, too, so that they fail nothing.</summary>
    private IEnumerable<Expectation> Advice()
    {
        foreach (var (property, events) in _eventsBeforeInvariant)
        {
            yield return Unless(
                events < World.Scheduler.EventCount, $"\"{property}\" is watched",
                $"\"{property}\" was only checked at the end. Call Always before RunWithFaults.");
        }

        if (run.Servers.Count > 0 && World.Nodes.FirstOrDefault(node => node.HasProgram) is { } server)
        {
            yield return Unless(
                run.Servers.Any(node => node.HasProgram), "faults hit a program",
                $"no host with a program, such as {server}, has ever crashed. Pass the servers to RunWithFaults.");
        }

        if (_histories.Exists(history => history.Calls > 0))
        {
            yield return Unless(
                !_histories.TrueForAll(history => history.HasOnlyWrites), "the history has a read",
                "the history has only writes, so no answer could have been wrong. Record reads, too.");
        }

        static Expectation Unless(bool isMet, string name, string warning) =>
            new(name, isMet ? null : warning) { IsAdvice = true };
    }

    /// <summary>Adds the demands to the result of the run.</summary>
    public SeedResult AddTo(SeedResult result)
    {
        foreach (var (index, history) in _histories.Index())
        {
            var name = index == 0 ? LinearizabilityCheck.HasReturn : $"a call of history {index + 1} returns";
            NoteReached(name, history.Returned > 0);
        }

        var hasHistory = _histories.Count > 0;
        return result with
        {
            Violation = World.Failure is null ? result.Violation : $"{result.Violation}{_unseenDiskError}",
            Assertions = _isReached,
            Expectations = runsUserCode
                ? [.. World.Network.Requests.Expectations(), .. Expectations(), .. Advice()]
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
