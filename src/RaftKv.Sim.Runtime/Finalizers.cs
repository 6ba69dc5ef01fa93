using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Keeps a program's code off the finalizer thread. Finalizers run only after a seed, when their process has ended.
/// They would find the static fields of another process, and could complete a task, which continues the program on a
/// real thread.
/// </summary>
internal static class Finalizers
{
    private const string Name = "Finalize";

    /// <summary>Gives an empty finalizer to each class that has one, or inherits one from the framework.</summary>
    /// <param name="module">An assembly of the program.</param>
    /// <param name="isOwn">Tells by its name whether an assembly is rewritten, too.</param>
    public static void Empty(ModuleDefinition module, Func<string, bool> isOwn)
    {
        foreach (var type in module.GetTypes())
        {
            var finalizer = FinalizerOf(type);
            // The finalizers of SafeHandle, Component and others call methods that a subclass overrides.
            if (finalizer is null && type.BaseType is { } parent && IsOfFramework(parent) && HasFinalizer(parent))
                finalizer = AddTo(type);
            if (finalizer is null)
                continue;
            finalizer.Body = new MethodBody(finalizer);
            finalizer.Body.GetILProcessor().Emit(OpCodes.Ret);
            finalizer.DebugInformation.SequencePoints.Clear();
            finalizer.DebugInformation.Scope = null;
        }

        bool IsOfFramework(TypeReference type) => type.Scope is AssemblyNameReference assembly && !isOwn(assembly.Name);
    }

    private static MethodDefinition? FinalizerOf(TypeDefinition type) => type.Methods
        .FirstOrDefault(method => method is { Name: Name, IsVirtual: true, HasParameters: false, HasBody: true });

    private static bool HasFinalizer(TypeReference type)
    {
        if (type.FullName == "System.Object")
            return false;
        try
        {
            return type.Resolve() is { BaseType: { } parent } definition
                && (FinalizerOf(definition) is not null || HasFinalizer(parent));
        }
        catch (AssemblyResolutionException)
        {
            // The base class is in an optional package, so the program cannot create such an object.
            return false;
        }
    }

    private static MethodDefinition AddTo(TypeDefinition type)
    {
        var finalizer = new MethodDefinition(
            Name, MethodAttributes.Family | MethodAttributes.Virtual | MethodAttributes.HideBySig,
            type.Module.TypeSystem.Void);
        type.Methods.Add(finalizer);
        return finalizer;
    }
}
