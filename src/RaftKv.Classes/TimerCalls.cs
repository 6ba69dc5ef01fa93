using System.IO.Hashing;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>Runs, checks and converts the stored calls of timers, under the rules of one version.</summary>
/// <remarks>
/// A timer is dropped only for what the version's stored schema lacks: its method, an enum member or a derived type.
/// All servers agree on that. If only this code cannot read a timer, the server stops.
/// </remarks>
internal sealed class TimerCalls(ReplicatedClass replicated, ClassRules rules)
{
    private const int LongestRefusal = 1000;

    /// <summary>Runs a timer that is due, or drops it.</summary>
    /// <returns>The outcome is <see langword="null"/> if the timer is dropped.</returns>
    /// <exception cref="InvalidOperationException">The server must stop.</exception>
    public (EndedTimer Ended, CallOutcome? Outcome) Run(object instance, PendingTimer timer, MethodMetrics? metrics)
    {
        if (MethodOf(timer) is not { } method)
            return Dropped($"version {rules.Number} has no such method");
        object?[] arguments;
        try
        {
            arguments = method.StoredArgumentsOf(timer.Call, rules);
        }
        catch (InvalidDataException unfit) when (StoredFormat.IsNotInSchema(unfit))
        {
            return Dropped(unfit.Message);
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                $"{Describe(timer, method)} cannot be read: {failure.Message}", failure);
        }

        var remark = method.UnexpectedNullIn(arguments) is { } name
            ? $"has run, although its argument {name} is null"
            : null;
        var outcome = method.Run(instance, timer.Call, rules, metrics, arguments);
        if (outcome is { Failure: null, Result: { Succeeded: false, Value: var message } })
            remark = $"has refused its call: {new KvKey(message.GetValueOrDefault().Span).Quoted(LongestRefusal)}";
        return (new EndedTimer(timer, HasRun: true, remark), outcome);

        (EndedTimer, CallOutcome?) Dropped(string reason) =>
            (new EndedTimer(timer, HasRun: false, $"is dropped, because {reason}"), null);
    }

    /// <summary>Hashes the pending timers without the <see cref="Spelling"/> of their arguments.</summary>
    public ulong HashOfValues(ClassTimers timers)
    {
        using var context = new CallContext(rules.Number);
        var hash = (ulong)timers.LastNumber;
        foreach (var timer in timers.All)
        {
            var arguments = MethodOf(timer)?.PlainArgumentsOf(timer.Call, rules) ?? default;
            hash = HashMixer.Mix(HashMixer.Mix(hash, (ulong)timer.Number), (ulong)timer.DueMs);
            hash = XxHash3.HashToUInt64(arguments.Span, (long)XxHash3.HashToUInt64(timer.Call.Key.Span, (long)hash));
        }

        return hash;
    }

    /// <summary>Checks that this code can read a timer, if the version can hold it.</summary>
    /// <exception cref="InvalidDataException">It cannot; the message names the timer.</exception>
    public void RequireReadable(PendingTimer timer)
    {
        if (FailureToRead(timer) is { } failure && !StoredFormat.IsNotInSchema(failure))
        {
            throw new InvalidDataException(
                $"{Describe(timer, MethodOf(timer)!)} cannot be read: {failure.Message}. Run the former program "
                + "until the timer has run or is canceled");
        }
    }

    /// <summary>Writes the calls of timers as a newer version would.</summary>
    /// <returns>The converted calls. A timer that either version drops when it is due has none.</returns>
    /// <param name="timers">The timers.</param>
    /// <param name="newer">The rules of the newer version.</param>
    /// <param name="change">Its change. Timers that it does not concern are left out.</param>
    /// <param name="lost">The last timer that would lose an argument, and why. The conversion ends there.</param>
    public List<(long Number, KvRequest Call)> Convert(
        ClassTimers timers, ClassRules newer, VersionChange change, out (long Number, string Reason)? lost)
    {
        using var context = new CallContext(newer.Number);
        using var promotion = new EarlyPromotion(replicated.Heap);
        List<(long Number, KvRequest Call)> converted = [];
        lost = null;
        var methods = replicated.Methods.Where(one => newer.Has(one) && change.ChangesArguments(one))
            .ToDictionary(one => one.Key);
        foreach (var timer in methods.Count > 0 ? timers.All.Reverse() : [])
        {
            if (!methods.TryGetValue(timer.Call.Key, out var method))
                continue;
            promotion.Step();
            try
            {
                converted.Add((timer.Number, method.Convert(timer.Call, newer)));
            }
            catch (Exception unfit) when (!LocalFailures.Include(unfit))
            {
                if (FailureToRead(timer) is { } earlier && StoredFormat.IsNotInSchema(earlier))
                    continue;
                lost = (timer.Number, $"{Describe(timer, method)} would be lost: {unfit.Message}");
                break;
            }
        }

        return converted;
    }

    private static string Describe(PendingTimer timer, ClassMethod method) =>
        $"an argument of timer {timer.Number} for {method}";

    private ClassMethod? MethodOf(PendingTimer timer) =>
        replicated.Find(timer.Call.Key) is { } method && rules.Has(method) ? method : null;

    private InvalidDataException? FailureToRead(PendingTimer timer)
    {
        using var context = new CallContext(rules.Number);
        try
        {
            MethodOf(timer)?.StoredArgumentsOf(timer.Call, rules);
            return null;
        }
        catch (InvalidDataException failure)
        {
            return failure;
        }
    }
}
