using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Calls each command with <see cref="int.MaxValue"/> in each of its integers, one at a time. The number may become
/// the length of an array. No server has the memory for that, and none can tell it from a shortage of its own.
/// </summary>
internal sealed class ExtremeNumbers(ClassUnderTest tested, IDecisions choose)
{
    /// <summary>How often each call is drawn. The earlier ones build a state for the later ones.</summary>
    private const int Rounds = 3;

    private readonly ReplicatedClass _class = tested.Class;
    private readonly SortedDictionary<string, string> _warnings = new(StringComparer.Ordinal);

    /// <summary>Returns one warning for each command that such a call makes stop its servers.</summary>
    public IEnumerable<string> FindStops()
    {
        var instance = _class.Create();
        var draws = new CallDraws(tested);
        try
        {
            for (var draw = 0; draw < Rounds * tested.Calls.Count; draw++)
            {
                if (draws.Draw(choose, draw % tested.Calls.Count) is not { IsReadOnly: false } call)
                    continue;
                var input = new CallInput(draw, Seed: (ulong)draw, ChecksTimers: true);
                var before = new InstanceState(instance);
                draws.Returned(call, instance.Run(call, input).Result);
                TryVariants(before, call, input);
            }
        }
        catch (Exception mistake) when (mistake is not OutOfMemoryException)
        {
            // The seeds explain the mistakes of ordinary calls.
        }

        return _warnings.Values;
    }

    /// <summary>Gives a value once for each integer in it. Between those, it changes the value in place.</summary>
    private static IEnumerable<object?> VariantsOf(object? value, Type type, HashSet<object> visited)
    {
        switch (Shape.TryOf(type))
        {
            case LeafShape { Type: { IsPrimitive: true } integer }
                when Type.GetTypeCode(integer) is >= TypeCode.Int32 and <= TypeCode.UInt64:
                yield return Convert.ChangeType(int.MaxValue, integer, null);
                break;
            case UnionShape union when value is not null && union.CaseOf(value) is var (_, ofCase, content):
                foreach (var variant in VariantsOf(content, ofCase, visited))
                    yield return union.With(variant);
                break;
            case ObjectShape declared when value is not null && visited.Add(value):
                foreach (var field in declared.ShapeOf(value).Fields)
                {
                    var usual = field.Info.GetValue(value);
                    foreach (var variant in VariantsOf(usual, field.Type, visited))
                    {
                        field.Info.SetValue(value, variant);
                        yield return value;
                    }

                    field.Info.SetValue(value, usual);
                }

                break;
        }
    }

    private void TryVariants(InstanceState state, KvRequest call, CallInput input)
    {
        var method = _class.MethodOf(call);
        var arguments = method.ArgumentsOf(call, _class.Rules);
        foreach (var (position, parameter) in method.Parameters.Index())
        {
            var visited = new HashSet<object>(ReferenceEqualityComparer.Instance);
            foreach (var variant in VariantsOf(arguments[position], parameter.ParameterType, visited))
            {
                object?[] varied = [.. arguments];
                varied[position] = variant;
                Try(state, method.Encode(varied, _class.Rules), input);
            }
        }
    }

    private void Try(InstanceState state, KvRequest call, CallInput input)
    {
        try
        {
            state.Load().Run(call, input);
        }
        catch (InvalidOperationException stop)
        {
            _warnings.TryAdd(
                _class.MethodOf(call).Name,
                $"one call {tested.Describe(call)} stops every server, because {stop.Message.TrimEnd('.')}. "
                + "Throw CommandRefusedException for a number above a limit of your own.");
        }
    }
}
