using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Adds numbered places where threads can change: before each call into the framework, and at the start of each
/// callback. The framework is not rewritten, so <see cref="ThreadSwitches"/> does not see the locks inside it.
/// </summary>
/// <param name="module">The module, which already has its <see cref="ThreadSwitches"/>.</param>
/// <param name="hooks">The class <see cref="HookClass"/> in the patched core library.</param>
/// <param name="isRewritten">Tells by its name whether another assembly has places of its own.</param>
internal sealed class ThreadPlaces(ModuleDefinition module, TypeDefinition hooks, Func<string, bool> isRewritten)
{
    private const string Threading = "System.Threading";

    /// <summary>The namespaces, with those below them, through which threads do not communicate.</summary>
    private static readonly string[] _computing =
    [
        "System.Buffers", "System.ComponentModel", "System.Globalization", "System.Linq", "System.Numerics",
        "System.Reflection", "System.Runtime", "System.Text",
    ];

    private readonly MethodReference _pass = Import(module, hooks, "Pass");
    private readonly MethodReference _poll = Import(module, hooks, "Poll");
    private readonly Dictionary<TypeReference, Callee> _callees = [];

    private enum Callee
    {
        Rewritten,
        Computing,
        Shared,
    }

    public void Add()
    {
        var methods = module.GetTypes().SelectMany(type => type.Methods)
            .Where(method => method is { HasBody: true, Name: not ".cctor", Body.Instructions.Count: > 0 }).ToList();
        var callbacks = methods.SelectMany(CallbacksOf).ToHashSet();
        foreach (var method in methods.Where(method => method.Name != "$cctor"))
            AddTo(method, callbacks.Contains(method));
    }

    private void AddTo(MethodDefinition method, bool isCallback)
    {
        var calls = method.Body.Instructions.Where(IsPlace).ToList();
        if (calls.Count == 0 && !isCallback)
            return;
        method.Body.SimplifyMacros();
        var il = method.Body.GetILProcessor();
        var number = FirstNumberOf(method);
        foreach (var call in calls)
            il.InsertOnEveryPath(call, il.Create(OpCodes.Ldc_I4, number++), il.Create(OpCodes.Call, HookOf(call)));
        if (isCallback)
        {
            // A loop that jumps to the first instruction does not start the callback again.
            var first = method.Body.Instructions[0];
            il.InsertBefore(first, il.Create(OpCodes.Ldc_I4, number));
            il.InsertBefore(first, il.Create(OpCodes.Call, _pass));
        }

        method.Body.OptimizeMacros();
    }

    private MethodReference HookOf(Instruction call) =>
        IsIn(NamespaceOf(CalledType(call)!), Threading) && !ThreadSwitches.IsRelease(call) ? _poll : _pass;

    private bool IsPlace(Instruction instruction) =>
        CalledType(instruction) is { } type && CalleeOf(type) == Callee.Shared
        && instruction.Previous?.Operand is not MethodReference { DeclaringType.FullName: HookClass.Name };

    /// <summary>The methods that become delegates, except for those that go straight to LINQ and the like.</summary>
    private IEnumerable<MethodDefinition> CallbacksOf(MethodDefinition method)
    {
        foreach (var load in method.Body.Instructions)
        {
            if (load is not { OpCode.Code: Code.Ldftn or Code.Ldvirtftn, Next.OpCode.Code: Code.Newobj })
                continue;
            var target = (MethodReference)load.Operand;
            if (target.DeclaringType.Scope == module && NextCallee(load) != Callee.Computing)
                yield return target.Resolve();
        }
    }

    private Callee? NextCallee(Instruction start)
    {
        for (var next = start; next is not null; next = next.Next)
        {
            if (CalledType(next) is { FullName: not HookClass.Name } type)
                return CalleeOf(type);
        }

        return null;
    }

    private Callee CalleeOf(TypeReference type)
    {
        if (!_callees.TryGetValue(type, out var callee))
            _callees[type] = callee = Classify(type);
        return callee;
    }

    private Callee Classify(TypeReference type)
    {
        if (type.Scope is not AssemblyNameReference assembly || isRewritten(assembly.Name))
            return Callee.Rewritten;
        var space = NamespaceOf(type);
        if (space == "System" || _computing.Any(parent => IsIn(space, parent)))
            return Callee.Computing;
        var definition = StaticsMover.Resolve(type) as TypeDefinition;
        var isShared = space switch
        {
            Threading => true,
            // A list is like a plain field, but an interface may hide a concurrent collection.
            "System.Collections" or "System.Collections.Generic" => definition is { IsInterface: true }
                or { Name: "CollectionExtensions" },
            _ => definition is { IsValueType: false },
        };
        return isShared ? Callee.Shared : Callee.Computing;
    }

    private static TypeReference? CalledType(Instruction instruction) =>
        instruction.OpCode.Code is Code.Call or Code.Callvirt
        && instruction.Operand is MethodReference { Name: not ".ctor", DeclaringType: { IsArray: false } type }
            ? type.GetElementType()
            : null;

    private static string NamespaceOf(TypeReference type) =>
        type.IsNested ? NamespaceOf(type.DeclaringType) : type.Namespace;

    private static bool IsIn(string space, string parent) =>
        space == parent || space.StartsWith($"{parent}.", StringComparison.Ordinal);

    /// <summary>A hash (FNV-1a) of the name, so that an edit of another method leaves these places alone.</summary>
    private static int FirstNumberOf(MethodDefinition method) =>
        (int)(method.FullName.Aggregate(2166136261, (hash, letter) => unchecked((hash ^ letter) * 16777619)) >> 2);

    private static MethodReference Import(ModuleDefinition module, TypeDefinition hooks, string name) =>
        module.ImportReference(hooks.Methods.Single(method => method.Name == name));
}
