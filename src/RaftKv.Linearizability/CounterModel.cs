using System.Globalization;
using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>
/// The model of a counter, with its requests and answers. Give each counter a name if a history has several.
/// </summary>
public static class CounterModel
{
    /// <summary>A counter with an initial value.</summary>
    public static KvModel StartingAt(long initial) =>
        new() { DataType = new Counter(Text(initial)), Origin = (nameof(CounterModel), CanHaveMade) };

    /// <summary>Adds a number, which may be negative. The answer is <see cref="KvOutput.Done"/>.</summary>
    public static KvInput Add(long amount, string? name = null) =>
        KvInput.Append(name ?? Workloads.Counter, Text(amount));

    /// <summary>Reads the sum. The answer is <see cref="Found"/>.</summary>
    public static KvInput Read(string? name = null) => KvInput.Get(name ?? Workloads.Counter);

    /// <summary>The answer to a read.</summary>
    public static KvOutput Found(long sum) => KvOutput.Read(Text(sum));

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static bool IsNumber(string? text) => long.TryParse(text, CultureInfo.InvariantCulture, out _);

    private static bool CanHaveMade(Operation<KvInput, KvOutput> operation) => operation switch
    {
        { Input.Kind: KvKind.Append } => IsNumber(operation.Input.Value) && operation.IsDoneOrUnknown(),
        { Input.Kind: KvKind.Get } => operation.ShowsOrIsUnknown(IsNumber),
        _ => false,
    };
}
