using System.IO.Hashing;
using RaftKv.Classes;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks each call that a server runs. It compares the server's instance with that of the first server that has run
/// the call in the same state. It compares that first one with a copy that has just loaded its snapshot, so that a
/// mistake shows at once, and not only after a restart at the right moment.
/// </summary>
internal sealed class CallChecks(ScenarioRun run, ClassUnderTest tested)
{
    public const string Input = "a class's time never goes back, and its random numbers never repeat";

    private const string Copy = "a server that has just loaded its snapshot";

    /// <summary>One in this many calls is also tried with an awkward argument, on a copy.</summary>
    private const int CallsPerAwkwardOne = 3;

    private readonly ClassMistakes _mistakes = new(tested);
    private readonly Dictionary<Start, (string Server, ObservedCall Call)> _first = [];
    private readonly SortedDictionary<string, KvRequest> _latestCalls = new(StringComparer.Ordinal);
    private readonly Dictionary<ulong, (long Commands, long TimeMs)> _seeds = [];
    private readonly IDecisions _choose = run.World.Decisions.Stream(Lanes.Cluster.ClassChecks);

    private string Server => run.World.Scheduler.Current?.Name ?? "a server";

    public void Created(InstanceState state)
    {
        if (state.DifferenceFrom(new InstanceState(state.Class.Create(state.Version))) is { } difference)
            Fail(_mistakes.OfUnrepeatable(tested.Constructor), $"two new instances differ in {difference}");
    }

    public ObservedCall Run(ClassInstance instance, InstanceState before, KvRequest call, CallInput input)
    {
        var start = new Start(
            input, before.Version.Number, XxHash3.HashToUInt64(before.Snapshot), call.Key,
            XxHash3.HashToUInt64(call.Value.Span));
        var isFirst = !_first.TryGetValue(start, out var other);
        var culture = Server[^1];
        return Storing(Step, () =>
        {
            var expected = isFirst ? null : other.Call.State;
            var own = ObservedCall.Run(instance, call, input, culture, call.IsReadOnly ? before : expected);
            for (var copies = isFirst ? _mistakes.CopiesFor(call) : 0; copies > 0; copies--)
            {
                other = (Copy, ObservedCall.Run(before.Load(), call, input, culture + 1, own.State));
                if (own.DifferenceFrom(other.Call, call) is not null)
                    break;
            }

            if (call.IsReadOnly && before.DifferenceFrom(own.State) is { } change)
                Fail(ClassMistakes.WritingQuery, $"{Step()} changes {change}. Remove [Query], or the change.");
            if (own.DifferenceFrom(other.Call, call) is { } difference)
            {
                Fail(
                    _mistakes.Explain(before, call, input),
                    $"after {Step()}, {Server} and {other.Server} differ in {difference}");
            }

            if (!isFirst)
                return own;
            _first.Add(start, (Server, own));
            Judge(own, before, call, Step);
            if (!call.IsReadOnly)
                tested.Changed?.Invoke(instance, own.State.Snapshot.Length);
            if (tested.Class.Find(call.Key) is { } method)
            {
                tested.Called?.Invoke(method, own.Outcome.Result.Succeeded);
                _latestCalls[method.Name] = call with { Value = KeyedCalls.ArgumentsOf(call) };
                TryAwkward(before, call, input);
            }

            return own;
        }) ?? new ObservedCall(new CallOutcome(KvResult.Rejected(ClassMistakes.Unstorable)), before);

        string Step() =>
            $"{(call.IsReadOnly ? "the query" : $"command {input.Commands + 1},")} {tested.Describe(call)}";
    }

    /// <summary>Checks the time and the seed of a command, for a class with a version.</summary>
    /// <param name="input">The input of the command.</param>
    /// <param name="earlierMs">The time of an earlier command of the same instance.</param>
    public void CheckInput(CallInput input, long earlierMs)
    {
        var command = (input.Commands, input.TimeMs);
        if (input.TimeMs < earlierMs)
            run.Fail(Input, $"command {input.Commands + 1} has the time {input.TimeMs} ms, after {earlierMs} ms");
        else if (!_seeds.TryAdd(input.Seed, command) && _seeds[input.Seed] != command)
            run.Fail(Input, $"command {input.Commands + 1} has the random numbers of an earlier command");
    }

    /// <summary>Fails the run if <see cref="TimerCheck"/> has found a problem.</summary>
    public void ReportTimers(string? problem)
    {
        if (problem is not null)
            run.Fail(TimerCheck.Property, problem);
    }

    private void Judge(ObservedCall observed, InstanceState before, KvRequest call, Func<string> step)
    {
        var (result, _, failure) = observed.Outcome;
        if (observed.Stop is { } stop)
        {
            Fail(
                ClassMistakes.Throws,
                $"in {step()}, {stop}\nThis stops a server, so MayThrow cannot accept it.\n{failure?.StackTrace}");
        }
        else if (failure is not null && (result.Status != KvStatus.Ok || !tested.Expects(failure)))
        {
            var method = tested.Class.Find((observed.Outcome.FailedTimer ?? call).Key);
            Fail(
                ClassMistakes.Throws,
                $"in {step()}, {method} has thrown {failure.GetType().Name}: {failure.Message}\n{failure.StackTrace}");
        }

        if (failure is null && !result.Succeeded && before.ChangeFrom(observed.State) is { } change)
            Fail(ClassMistakes.LateRefusal, $"{step()} throws after it has changed {change}");
        if (call.IsReadOnly)
            return;
        var restored = observed.State.Load();
        var loaded = new InstanceState(restored);
        if ((observed.State.SpellingUnlike(loaded) ?? observed.State.DifferenceFrom(loaded)) is { } lost)
            Fail(ClassMistakes.ForgottenField, $"after {step()}, {Server} and {Copy} differ in {lost}");
        // On the copy, so that an invariant cannot change a server.
        foreach (var (name, holds) in tested.Invariants)
            CheckInvariant(name, () => holds(restored.Value), step);
    }

    private void CheckInvariant(string name, Func<bool> holds, Func<string> step)
    {
        try
        {
            if (!holds())
                Fail(name, $"it does not hold after {step()}");
        }
        catch (Exception failure)
        {
            Fail(name, $"it throws after {step()}: {failure}");
        }
    }

    /// <summary>A stored value may hurt only later, so a call of each method and the next timer follow.</summary>
    private void TryAwkward(InstanceState state, KvRequest call, CallInput input)
    {
        if (!tested.DrawsAwkward || state.Version.Number == 0 || _choose.Choose("awkward", CallsPerAwkwardOne) > 0
            || new AwkwardArguments(_choose, tested.Scans[tested.Class.MethodOf(call)].Constants)
                .Vary(tested.Class, call) is not { } awkward)
            return;
        var copy = state.Load();
        var story = $"the awkward call {tested.Describe(awkward)}";
        foreach (var next in _latestCalls.Values.Prepend(awkward).Append(LeaderCalls.Timers))
        {
            input = Following(input, LeaderCalls.Include(next) ? copy.NextTimer : null);
            if (!ReferenceEquals(next, awkward))
                story += $", then {tested.Describe(next)}";
            var observed = Storing(() => story, () =>
            {
                var after = ObservedCall.Run(copy, next, input);
                Judge(after, state, next, () => story);
                return after;
            });
            if (observed is null || (ReferenceEquals(next, awkward) && state.DifferenceFrom(observed.State) is null))
                return;
            state = observed.State;
        }
    }

    /// <summary>The input of a further command, at the time of a timer if that is not too far.</summary>
    private static CallInput Following(CallInput input, PendingTimer? timer) => input with
    {
        Seed = input.Seed + 1,
        ChecksTimers = true,
        TimeMs = Math.Clamp(timer?.DueMs ?? 0, input.TimeMs, input.TimeMs + (365 * TimeSpan.MillisecondsPerDay)),
    };

    private ObservedCall? Storing(Func<string> step, Func<ObservedCall> observe)
    {
        try
        {
            return observe();
        }
        catch (Exception problem) when (problem is NotSupportedException or InvalidDataException)
        {
            Fail(ClassMistakes.Unstorable, $"after {step()}: {problem.Message}");
            return null;
        }
    }

    private void Fail((string Property, string Advice) mistake, string difference) =>
        Fail(mistake.Property, $"{difference}. {mistake.Advice}");

    private void Fail(string property, string detail) => tested.Blame(run, property, detail);

    /// <summary>All that decides the outcome of a call. After a restore, the numbers of commands repeat.</summary>
    private sealed record Start(CallInput Input, int Version, ulong State, KvKey Method, ulong Arguments);
}
