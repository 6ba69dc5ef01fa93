using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>Runs each of the <see cref="KeyedCalls"/> once, under the rules of one version.</summary>
internal sealed class KeyedCommands(ClassRules rules, IdempotencyKeys keys)
{
    /// <summary>A key's memory beside its arguments and its result, with its snapshot.</summary>
    private const int GrowthOfOne = 400;

    /// <summary>The ended keys that each call drops. With more than one, steady calls leave none behind.</summary>
    private const int DroppedPerCall = 2;

    /// <summary>The ended keys that one entry of the leader drops. All servers must agree on it.</summary>
    private const int DroppedPerEntry = 5000;

    public CallOutcome Expire(long timeMs)
    {
        keys.Expire(timeMs, DroppedPerEntry);
        return new CallOutcome(new KvResult(KvStatus.Ok) { Succeeded = true });
    }

    public CallOutcome Run(ClassMethod method, object instance, KvRequest call, CallInput input, MethodMetrics? metrics)
    {
        if (KeyedCalls.KeyOf(call) is not { } hash)
            return method.Run(instance, call, rules, metrics);
        var key = new CallKey(hash, input.Client, method.Key);
        var arguments = KeyedCalls.ArgumentsOf(call);
        if (keys.Find(key, input.TimeMs) is { } first)
        {
            return AreEqual(method, call with { Value = first.Arguments }, call)
                ? method.OutcomeOf(first.ReadResult(), rules)
                : ClassMethod.Refusal(
                    $"An earlier call of {method.Name} has this idempotency key, but other arguments.");
        }

        if (input.HasNoSpace)
            return new CallOutcome(new KvResult(KvStatus.Rejected) { Refusal = KvRefusal.OutOfSpace });
        var outcome = method.Run(instance, call, rules, metrics);
        keys.Expire(input.TimeMs, DroppedPerCall);
        keys.Remember(key, input.TimeMs + rules.KeyLifetimeMs, arguments, outcome);
        var bytes = arguments.Length + (outcome.Result.Value?.Length ?? 0);
        return outcome with { GrowthBytes = outcome.GrowthBytes + GrowthOfOne + (2L * bytes) };
    }

    /// <summary>
    /// A client of another version leaves out arguments and fields that this one sends, or the reverse.
    /// </summary>
    private bool AreEqual(ClassMethod method, KvRequest first, KvRequest repeated)
    {
        if (first.Value.Span.SequenceEqual(KeyedCalls.ArgumentsOf(repeated).Span))
            return true;
        using var context = new CallContext(rules.Number);
        try
        {
            var one = method.PlainArgumentsOf(method.Convert(first, rules), rules);
            return one.Span.SequenceEqual(method.PlainArgumentsOf(method.Convert(repeated, rules), rules).Span);
        }
        catch (Exception unfit) when (unfit is InvalidDataException or NotSupportedException
            && !LocalFailures.Include(unfit))
        {
            // The first call has a value that this version has removed, so the repeated one has another.
            return false;
        }
    }
}
