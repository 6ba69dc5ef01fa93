using System.Reflection;
using System.Reflection.Emit;
using RaftKv.Classes.Json;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The fields and methods that a method uses, also through the other code of its assembly. It does not follow virtual
/// calls to their overrides.
/// </summary>
internal sealed class CodeScan
{
    private static readonly Dictionary<short, OpCode> _opCodes = typeof(OpCodes).GetFields()
        .Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    private readonly OrderedDictionary<MemberInfo, bool> _used = [];
    private readonly Assembly _assembly;

    public CodeScan(MethodBase method, string name)
    {
        Name = name;
        _assembly = method.Module.Assembly;
        Visit(method);
    }

    /// <summary>The method in messages.</summary>
    public string Name { get; }

    /// <summary>The static fields that the user has declared. The compiler's own only cache constants.</summary>
    public IEnumerable<FieldInfo> StaticFields =>
        Fields.Where(one => one.IsStatic && one.Module.Assembly == _assembly && !IsGenerated(one.DeclaringType!));

    public IEnumerable<FieldInfo> Fields => _used.Keys.OfType<FieldInfo>();

    /// <summary>A member that reads the clock; null if there is none.</summary>
    public string? Clock => Find(
        "DateTime.get_Now", "DateTime.get_UtcNow", "DateTime.get_Today", "DateTimeOffset.get_Now",
        "DateTimeOffset.get_UtcNow", "TimeProvider.", "Stopwatch.", "Environment.get_TickCount");

    /// <summary>A member that draws random numbers; null if there is none. A seeded generator repeats itself.</summary>
    public string? Chance => Find("Guid.NewGuid", "Guid.CreateVersion7", "RandomNumberGenerator.", "Random.get_Shared")
        ?? (Methods.Any(IsSeededRandom) ? null : Find("Random."));

    /// <summary>A hash function whose results differ between processes; null if there is none.</summary>
    public string? ProcessHash => Find("String.GetHashCode", "Object.GetHashCode", "HashCode.");

    /// <summary>The hash tables that the method may enumerate; null if it uses none.</summary>
    public string? HashTable =>
        Fields.Where(one => CollectionShape.IsHashTable(one.FieldType)).Select(ObjectShape.NameOf).ToArray()
            is [_, ..] names
            ? string.Join(" or ", names)
            : Methods.Select(method => method.DeclaringType!).FirstOrDefault(CollectionShape.IsHashTable) is { } type
                ? $"a {Shape.NameOf(type)}"
                : null;

    private IEnumerable<MethodBase> Methods => _used.Keys.OfType<MethodBase>();

    private static bool IsGenerated(Type type) => type.Name.StartsWith('<');

    private static bool IsSeededRandom(MethodBase method) =>
        method is { IsConstructor: true, DeclaringType.FullName: "System.Random" } && method.GetParameters().Length > 0;

    private static IEnumerable<MemberInfo> MembersIn(MethodBase method)
    {
        var code = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        var ofType = method.DeclaringType?.GetGenericArguments();
        var ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : null;
        for (var at = 0; at < code.Length;)
        {
            var opCode = _opCodes[code[at] == 0xFE ? (short)(0xFE00 | code[at + 1]) : code[at]];
            at += opCode.Size;
            if (opCode.OperandType is OperandType.InlineMethod or OperandType.InlineField)
                yield return method.Module.ResolveMember(BitConverter.ToInt32(code, at), ofType, ofMethod)!;
            at += opCode.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(code, at)),
                _ => 4,
            };
        }
    }

    /// <summary>Finds a method of .NET whose type and name begin with one of some texts.</summary>
    private string? Find(params string[] beginnings) => Methods
        .Where(method => Shape.IsOfFramework(method.DeclaringType!))
        .Select(method => $"{method.DeclaringType!.Name}.{method.Name}")
        .FirstOrDefault(name => beginnings.Any(beginning => name.StartsWith(beginning, StringComparison.Ordinal)))
        ?.Replace(".get_", ".", StringComparison.Ordinal).Replace("..ctor", "", StringComparison.Ordinal);

    private void Visit(MemberInfo member)
    {
        if (!_used.TryAdd(member, true) || member is not MethodBase method || method.Module.Assembly != _assembly)
            return;
        foreach (var used in MembersIn(method))
            Visit(used);
        // The body of an iterator is in a class of the compiler.
        if (method.IsConstructor && IsGenerated(method.DeclaringType!)
            && method.DeclaringType!.GetMethod("MoveNext", BindingFlags.Instance | BindingFlags.NonPublic) is { } body)
            Visit(body);
    }
}
