using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Emit;
using RaftKv.Classes.Json;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Finds where a method takes the items of an immutable or frozen set or dictionary in their order. That differs
/// between processes, and all servers of a seed share one. It follows such a value through the stack and the variables.
/// </summary>
internal sealed class ProcessOrders
{
    private static readonly Type[] _tables =
    [
        typeof(ImmutableHashSet<>), typeof(ImmutableDictionary<,>), typeof(IImmutableSet<>),
        typeof(IImmutableDictionary<,>), typeof(ImmutableHashSet<>.Builder), typeof(ImmutableDictionary<,>.Builder),
        typeof(FrozenSet<>), typeof(FrozenDictionary<,>),
    ];

    /// <summary>The methods of .NET whose results have the order of their argument.</summary>
    private static readonly string[] _passOn =
    [
        "get_Keys", "get_Values", "get_Items", "Where", "Select", "SelectMany", "Cast", "OfType", "Distinct", "Concat",
        "Append", "Prepend", "Union", "Except", "Intersect", "AsEnumerable",
    ];

    /// <summary>Those whose results have no trace of it.</summary>
    private static readonly string[] _ignore =
    [
        "Count", "LongCount", "Sum", "Average", "Min", "Max", "Any", "All", "Contains", "Single", "SingleOrDefault",
        "Order", "OrderDescending", "OrderBy", "OrderByDescending", "ToImmutableSortedSet", "ToImmutableHashSet",
        "ToImmutableSortedDictionary", "ToImmutableDictionary", "ToFrozenSet", "ToFrozenDictionary", "ToBuilder",
        "IsSubsetOf", "IsSupersetOf", "IsProperSubsetOf", "IsProperSupersetOf", "Overlaps", "SetEquals", "ExceptWith",
        "IntersectWith",
    ];

    private readonly MethodBase _method;
    private readonly Func<MemberInfo, bool> _isOfUser;

    // A value without such an order is null.
    private readonly Dictionary<int, Ordered?[]> _atJumps = [];
    private readonly Dictionary<int, Ordered?> _variables = [];
    private List<Ordered?> _stack = [];

    private ProcessOrders(MethodBase method, Func<MemberInfo, bool> isOfUser) =>
        (_method, _isOfUser) = (method, isOfUser);

    /// <returns>The table and what takes its items; null if the method has no such place.</returns>
    public static string? FindIn(MethodBase method, List<Instruction> code, Func<MemberInfo, bool> isOfUser)
    {
        var orders = new ProcessOrders(method, isOfUser);
        return code.Select(orders.Step).FirstOrDefault(found => found is not null);
    }

    /// <summary>
    /// An immutable table has the order of its hash codes, and those of numbers are the same everywhere.
    /// </summary>
    private static bool IsTable(Type type)
    {
        if (!type.IsGenericType || !_tables.Contains(type.GetGenericTypeDefinition()))
            return false;
        var key = type.GetGenericArguments()[0];
        return CollectionShape.IsFrozen(type) || !(key.IsPrimitive || key.IsEnum || key == typeof(Guid));
    }

    /// <summary>The names of the behaviours list what they take or give, such as Popref_popi.</summary>
    private static int CountOf(StackBehaviour behaviour) =>
        behaviour is StackBehaviour.Pop0 or StackBehaviour.Push0 ? 0 : $"{behaviour}".Split('_').Length;

    private static Ordered? Named(Type type, string name) => IsTable(type) ? new Ordered(name, IsView: false) : null;

    private string? Step(Instruction instruction)
    {
        if (_atJumps.Remove(instruction.Offset, out var jumped))
            _stack = [.. jumped.Select((value, depth) => value ?? _stack.ElementAtOrDefault(depth))];
        var code = instruction.Code;
        if (instruction.Operand is MethodBase called && code.FlowControl == FlowControl.Call)
            return Call(called, isNew: code == OpCodes.Newobj);
        var taken = Pop(code == OpCodes.Ret ? _stack.Count : CountOf(code.StackBehaviourPop));
        var pushed = instruction.Operand switch
        {
            FieldInfo field => Named(field.FieldType, ObjectShape.NameOf(field)),
            int number when instruction.Is("ldloc") => _variables.GetValueOrDefault(number),
            int number when instruction.Is("ldarg") && number - (_method.IsStatic ? 0 : 1) is >= 0 and var position =>
                Named(_method.GetParameters()[position].ParameterType, $"{_method.GetParameters()[position].Name}"),
            _ => code == OpCodes.Dup || code == OpCodes.Castclass || code == OpCodes.Box ? taken[0] : null,
        };
        if (instruction.Is("stloc"))
            _variables[(int)instruction.Operand!] = taken[0];
        _stack.AddRange(Enumerable.Repeat(pushed, CountOf(code.StackBehaviourPush)));
        foreach (var target in instruction.Operand as int[] ?? [])
        {
            var earlier = _atJumps.GetValueOrDefault(target, []);
            _atJumps[target] = [.. _stack.Select((value, depth) => value ?? earlier.ElementAtOrDefault(depth))];
        }

        if (code.FlowControl is FlowControl.Branch or FlowControl.Throw)
            _stack.Clear();
        // A table is stored by its keys, but a view of it in its order.
        return code == OpCodes.Ret && taken is [{ IsView: true } view] ? $"{view.Table} as its result" : null;
    }

    private string? Call(MethodBase called, bool isNew)
    {
        var parameters = called.GetParameters();
        var hasTarget = !called.IsStatic && !isNew;
        var taken = Pop(parameters.Length + (hasTarget ? 1 : 0));
        var result = isNew ? called.DeclaringType! : (called as MethodInfo)?.ReturnType ?? typeof(void);
        var target = hasTarget ? taken[0] : null;
        var listed = parameters.Zip(taken[(hasTarget ? 1 : 0)..])
            .FirstOrDefault(one => one.Second is not null && !IsTable(one.First.ParameterType)
                && one.First.ParameterType.Name is "IEnumerable`1" or "ImmutableArray`1" or "IEnumerable").Second;
        var table = (target ?? listed)?.Table;
        var isPassedOn = table is not null && !_isOfUser(called) && _passOn.Contains(called.Name);
        if (result != typeof(void))
        {
            _stack.Add(
                Named(result, table ?? $"the result of {called.Name.Replace("get_", "", StringComparison.Ordinal)}")
                ?? (isPassedOn ? new Ordered(table!, IsView: true) : null));
        }

        var isHarmless = isPassedOn || IsTable(result) || (!_isOfUser(called) && _ignore.Contains(called.Name))
            || called.DeclaringType!.Name.StartsWith("Sorted", StringComparison.Ordinal);
        var takesItems = listed is not null
            || (target is not null && called.Name is "GetEnumerator" or "CopyTo" or "AsSpan" or "AsMemory")
            || (target is { IsView: true } && called.Name == "get_Item");
        return !takesItems || isHarmless ? null
            : called.Name == "GetEnumerator" ? $"{table} in a loop"
            : $"{table} in {(isNew ? $"a new {Shape.NameOf(result)}" : called.Name)}";
    }

    /// <summary>A handler begins with a value that no instruction has pushed.</summary>
    private Ordered?[] Pop(int count)
    {
        var present = Math.Min(count, _stack.Count);
        Ordered?[] taken = [.. new Ordered?[count - present], .. _stack[^present..]];
        _stack.RemoveRange(_stack.Count - present, present);
        return taken;
    }

    /// <summary>A value with the order of a table: the table itself, or a view such as its keys.</summary>
    private sealed record Ordered(string Table, bool IsView);
}
