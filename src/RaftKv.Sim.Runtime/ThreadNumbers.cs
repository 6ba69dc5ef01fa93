using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Lets the simulator answer a program that asks for the number of a thread, or of the processors. The runtime's own
/// numbers of threads depend on earlier seeds, and programs print them or choose a lock by them.
/// </summary>
internal static class ThreadNumbers
{
    /// <param name="module">The module.</param>
    /// <param name="hooks">The class <see cref="HookClass"/> in the patched core library.</param>
    public static void Replace(ModuleDefinition module, TypeDefinition hooks)
    {
        foreach (var call in module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody)
            .SelectMany(method => method.Body.Instructions))
        {
            var name = call is { OpCode.Code: Code.Call or Code.Callvirt, Operand: MethodReference called }
                ? (called.Name, called.DeclaringType.Name) switch
                {
                    ("get_CurrentManagedThreadId", "Environment") => "CurrentThreadNumber",
                    ("get_ManagedThreadId", "Thread") => "ThreadNumber",
                    ("get_ProcessorCount", "Environment") => "ProcessorCount",
                    _ => null,
                }
                : null;
            if (name is not null && call.Operand is not MethodDefinition)
                (call.OpCode, call.Operand) =
                    (OpCodes.Call, module.ImportReference(hooks.Methods.Single(method => method.Name == name)));
        }
    }
}
