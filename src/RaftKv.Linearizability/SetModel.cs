using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>The model of a set, with its requests and answers. Give each set a name if a history has several.</summary>
public static class SetModel
{
    /// <summary>A set that is empty at first, and never loses an element.</summary>
    public static KvModel Growing { get; } =
        new() { DataType = new GrowingSet(), Origin = (nameof(SetModel), CanHaveMade) };

    /// <summary>Adds an element. The answer is <see cref="KvOutput.Done"/>.</summary>
    public static KvInput Add(string element, string? name = null) =>
        KvInput.Append(name ?? Workloads.Set, Elements.OfText(element));

    /// <summary>Reads all elements. The answer is <see cref="Found"/>.</summary>
    public static KvInput Read(string? name = null) => KvInput.Get(name ?? Workloads.Set);

    /// <summary>The answer to a read: the elements, in any order.</summary>
    public static KvOutput Found(IEnumerable<string> elements) =>
        KvOutput.Read(string.Concat(elements.Select(Elements.OfText)) is { Length: > 0 } all ? all : null);

    private static bool CanHaveMade(Operation<KvInput, KvOutput> operation) => operation switch
    {
        { Input.Kind: KvKind.Append } => Elements.IsOne(operation.Input.Value) && operation.IsDoneOrUnknown(),
        { Input.Kind: KvKind.Get } => operation.ShowsOrIsUnknown(found => found is null or [.., Elements.End]),
        _ => false,
    };
}
