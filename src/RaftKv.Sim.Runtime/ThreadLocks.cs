using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Lets the simulator choose the object of each <c>lock</c>. All simulated processes share their types and interned
/// strings, so a process that died with a lock on one of them would block all others.
/// </summary>
internal static class ThreadLocks
{
    /// <param name="module">The module.</param>
    /// <param name="hooks">The class <see cref="HookClass"/> in the patched core library.</param>
    public static void Replace(ModuleDefinition module, TypeDefinition hooks)
    {
        var lockOf = module.ImportReference(hooks.Methods.Single(method => method.Name == "LockOf"));
        foreach (var body in module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody)
            .Select(method => method.Body).Where(body => body.Instructions.Any(IsMonitor)))
        {
            body.SimplifyMacros();
            foreach (var call in body.Instructions.Where(IsMonitor).ToArray())
                Replace(body, call, lockOf);
            body.OptimizeMacros();
        }
    }

    private static bool IsMonitor(Instruction instruction) => instruction.OpCode == OpCodes.Call
        && instruction.Previous?.OpCode != OpCodes.Tail
        && instruction.Operand is MethodReference
        {
            DeclaringType: { Name: "Monitor", Namespace: "System.Threading" }, HasParameters: true,
        };

    /// <summary>The object is the first argument, so the others wait in variables meanwhile.</summary>
    private static void Replace(MethodBody body, Instruction call, MethodReference lockOf)
    {
        var (il, monitor) = (body.GetILProcessor(), (MethodReference)call.Operand);
        List<Instruction> added = [il.Create(OpCodes.Call, lockOf)];
        foreach (var parameter in monitor.Parameters.Skip(1))
        {
            body.Variables.Add(new VariableDefinition(parameter.ParameterType));
            added.Insert(0, il.Create(OpCodes.Stloc, body.Variables[^1]));
            added.Add(il.Create(OpCodes.Ldloc, body.Variables[^1]));
        }

        il.InsertOnEveryPath(call, added);
    }
}
