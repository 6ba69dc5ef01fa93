using System.Reflection;
using RaftKv.Classes;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Judges the calls with idempotency keys in the order of the log. It has a table of its own, which no snapshot and no
/// version touches.
/// </summary>
/// <param name="tested">The class.</param>
/// <param name="inherited">The keys of a backup with which the cluster has begun.</param>
internal sealed class KeyCheck(ClassUnderTest tested, IdempotencyKeys inherited)
{
    public const string Property = "a key's call runs once, and its repetitions get the first result";

    private readonly Dictionary<CallKey, (byte[] Arguments, KvResult Result, long EndMs)> _first = [];

    /// <summary>Says what is wrong with the effects of a command; null if nothing is.</summary>
    public string? ProblemOf(KvRequest call, CallInput input, InstanceState before, ObservedCall after)
    {
        if (KeyedCalls.KeyOf(call) is not { } hash)
            return null;
        var key = new CallKey(hash, input.Client, call.Key);
        var arguments = KeyedCalls.ArgumentsOf(call).ToArray();
        var result = after.Outcome.Result;
        if (!_first.ContainsKey(key) && inherited.Find(key, input.TimeMs) is { } old)
            _first.Add(key, (old.Arguments, old.ReadResult(), old.EndMs));
        if (_first.TryGetValue(key, out var first) && input.TimeMs < first.EndMs)
        {
            if (before.DifferenceFrom(after.State) is { } change)
                return $"it has run before, but changes {change}";
            return !arguments.AsSpan().SequenceEqual(first.Arguments)
                ? result.Succeeded ? "its key had other arguments, but it is accepted" : null
                : ClassHistory.AreEqual(result, first.Result) ? null : "it gets another result than the first time";
        }

        var code = tested.ReleaseOf(before.Version).Type;
        var lifetimeMs = 1000L * code.GetCustomAttribute<IdempotencyKeysAttribute>()!.Seconds;
        _first[key] = (arguments, result, input.TimeMs + lifetimeMs);
        var plain = ObservedCall.Run(before.Load(), call with { Value = arguments }, input);
        return plain.State.ChangeFrom(after.State) is null
            && ObservedCall.HaveEqualValues(before.Class, call, plain.Outcome.Result, result)
                ? null
                : "its key is free, but it does not do what a call without a key does";
    }
}
