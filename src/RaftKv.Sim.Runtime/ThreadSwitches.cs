using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Adds places to a program where its threads can change: before each lock, each atomic operation, each access to a
/// volatile field and each call of a concurrent collection. Simulated threads would otherwise change only where they
/// wait, and a race between two instructions would never show.
/// </summary>
internal static class ThreadSwitches
{
    private const string Threading = "System.Threading";

    private static readonly HashSet<string> _types = new(StringComparer.Ordinal)
    {
        "Monitor", "Lock", "Interlocked", "Volatile", "SpinLock", "EventWaitHandle", "WaitHandle", "AutoResetEvent",
        "ManualResetEvent", "ManualResetEventSlim", "SemaphoreSlim",
    };

    /// <param name="module">The module.</param>
    /// <param name="hooks">The class <see cref="HookClass"/> in the patched core library.</param>
    public static void Add(ModuleDefinition module, TypeDefinition hooks)
    {
        var giveWay = module.ImportReference(hooks.Methods.Single(method => method.Name == "GiveWay"));
        var release = module.ImportReference(hooks.Methods.Single(method => method.Name == "Release"));
        var useCollection = module.ImportReference(hooks.Methods.Single(method => method.Name == "UseCollection"));
        foreach (var method in module.GetTypes().SelectMany(type => type.Methods)
            // The runtime lets other threads wait until a static constructor has ended.
            .Where(method => method is { HasBody: true, Name: not ".cctor" and not "$cctor" }))
        {
            Instruction[] places = [.. method.Body.Instructions.Where(each => IsPlace(each) || IsCollection(each))];
            if (places.Length == 0)
                continue;
            // A short jump may become too far.
            Mono.Cecil.Rocks.MethodBodyRocks.SimplifyMacros(method.Body);
            var il = method.Body.GetILProcessor();
            foreach (var place in places)
                il.InsertOnEveryPath(place, il.Create(OpCodes.Call, HookOf(place)));
            Mono.Cecil.Rocks.MethodBodyRocks.OptimizeMacros(method.Body);
        }

        MethodReference HookOf(Instruction place)
        {
            if (IsCollection(place))
                return useCollection;
            return IsRelease(place) ? release : giveWay;
        }
    }

    /// <summary>Whether a call into <c>System.Threading</c> gives up a lock.</summary>
    public static bool IsRelease(Instruction call) => call.Operand is MethodReference { Name: var name }
        && (name.StartsWith("Exit", StringComparison.Ordinal)
            || name.StartsWith("Release", StringComparison.Ordinal)
            || name == "Dispose");

    private static bool IsPlace(Instruction instruction) =>
        instruction.OpCode == OpCodes.Volatile
        || (CalledType(instruction) is { Namespace: Threading } type && _types.Contains(type.Name));

    private static bool IsCollection(Instruction instruction) =>
        CalledType(instruction) is { Namespace: "System.Collections.Concurrent" };

    private static TypeReference? CalledType(Instruction instruction) =>
        instruction.OpCode.Code is Code.Call or Code.Callvirt
        && instruction.Previous?.OpCode.OpCodeType != OpCodeType.Prefix
            ? (instruction.Operand as MethodReference)?.DeclaringType
            : null;
}
