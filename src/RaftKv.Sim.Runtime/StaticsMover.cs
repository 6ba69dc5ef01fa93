using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Gives each simulated process its own static fields, while all processes share the compiled code. A separate copy of
/// the code for each process would have to be compiled each time, which takes a hundred times longer than most seeds.
/// </summary>
/// <param name="hooks">The class <see cref="HookClass"/> in the patched core library.</param>
internal sealed class StaticsMover(TypeDefinition hooks)
{
    private readonly Dictionary<FieldDefinition, FieldAccess> _moved = [];

    /// <summary>Moves the fields of all types of a program.</summary>
    public void Move(IReadOnlyList<ModuleDefinition> modules)
    {
        // An accessor may be in another module than its field.
        var kept = modules.SelectMany(TypesWithAccessors).ToHashSet(StringComparer.Ordinal);
        foreach (var type in modules.SelectMany(module => module.GetTypes()).ToArray())
        {
            if (IsStateless(type) || kept.Contains(type.FullName))
                continue;
            var fields = type.Fields.Where(IsVariable).ToLookup(IsOfThread);
            foreach (var group in fields)
            {
                var holder = new StaticHolder(type, hooks, isOfThread: group.Key);
                foreach (var field in group.ToArray())
                    _moved.Add(field, holder.Move(field));
                if (!group.Key)
                    RunInitializerFirst(type, holder);
            }
        }
    }

    /// <summary>Replaces all uses of moved fields, also of those in other modules.</summary>
    public void Redirect(ModuleDefinition module)
    {
        foreach (var method in module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody))
        {
            Instruction[] uses =
            [
                .. method.Body.Instructions.Where(
                    use => use.OpCode.Code is Code.Ldsfld or Code.Stsfld or Code.Ldsflda),
            ];
            if (uses.Length == 0)
                continue;
            method.Body.SimplifyMacros();
            foreach (var use in uses)
                Redirect(module, use);
            method.Body.OptimizeMacros();
        }
    }

    private void Redirect(ModuleDefinition module, Instruction use)
    {
        var field = (FieldReference)use.Operand;
        if (Resolve(field) is not { } definition || !_moved.TryGetValue(definition, out var access))
            return;
        var target = module.ImportReference(use.OpCode.Code switch
        {
            Code.Ldsfld => access.Get,
            Code.Stsfld => access.Set,
            _ => access.Address,
        });
        if (field.DeclaringType is GenericInstanceType instance)
        {
            var specific = new MethodReference(target.Name, target.ReturnType, instance);
            foreach (var parameter in target.Parameters)
                specific.Parameters.Add(new ParameterDefinition(parameter.ParameterType));
            target = specific;
        }

        (use.OpCode, use.Operand) = (OpCodes.Call, target);
        if (use.Previous?.OpCode == OpCodes.Volatile)
            use.Previous.OpCode = OpCodes.Nop;
    }

    /// <summary>
    /// A type with a static constructor runs it before its first method or instance. One without waits for the first
    /// use of a field.
    /// </summary>
    private static void RunInitializerFirst(TypeDefinition type, StaticHolder holder)
    {
        if (type.IsBeforeFieldInit || type.Methods.All(method => method.Name != "$cctor"))
            return;
        foreach (var method in type.Methods.Where(method => method.HasBody
            && (method.IsConstructor || method.IsStatic) && !method.Name.Contains('$', StringComparison.Ordinal)))
        {
            var first = method.Body.Instructions[0];
            var il = method.Body.GetILProcessor();
            il.InsertBefore(first, il.Create(OpCodes.Call, holder.Lookup));
            il.InsertBefore(first, il.Create(OpCodes.Pop));
        }
    }

    /// <summary>
    /// Returns whether a type was made by the compiler, and its static fields never change their meaning.
    /// </summary>
    private static bool IsStateless(TypeDefinition type) =>
        type.IsEnum || type.Name is "<Module>" or "<>c" or "<>O"
        || type.Name.StartsWith("<>c__", StringComparison.Ordinal)
        || type.Name.StartsWith("<PrivateImplementationDetails>", StringComparison.Ordinal)
        || type.DeclaringType?.Name.StartsWith("<PrivateImplementationDetails>", StringComparison.Ordinal) == true;

    private static bool IsVariable(FieldDefinition field) =>
        field is { IsStatic: true, IsLiteral: false } && (field.Attributes & FieldAttributes.HasFieldRVA) == 0;

    private static bool IsOfThread(FieldDefinition field) =>
        field.CustomAttributes.Any(attribute => attribute.AttributeType.Name == "ThreadStaticAttribute");

    /// <summary>
    /// The types whose static fields others reach through an <c>[UnsafeAccessor]</c>, which names the field. They stay
    /// as they are, and all processes share them.
    /// </summary>
    private static HashSet<string> TypesWithAccessors(ModuleDefinition module)
    {
        const int StaticField = 4;
        var types = new HashSet<string>(StringComparer.Ordinal);
        foreach (var method in module.GetTypes().SelectMany(type => type.Methods))
        {
            var accessor = method.CustomAttributes.FirstOrDefault(
                attribute => attribute.AttributeType.Name == "UnsafeAccessorAttribute");
            if (accessor is null || (int)accessor.ConstructorArguments[0].Value != StaticField || !method.HasParameters)
                continue;
            var named = method.Parameters[0].CustomAttributes
                .FirstOrDefault(attribute => attribute.AttributeType.Name == "UnsafeAccessorTypeAttribute")?
                .ConstructorArguments[0].Value as string;
            types.Add(named?.Split(',')[0].Replace('+', '/')
                ?? method.Parameters[0].ParameterType.GetElementType().FullName);
        }

        return types;
    }

    private static FieldDefinition? Resolve(FieldReference field)
    {
        try
        {
            return field.Resolve();
        }
        catch (AssemblyResolutionException)
        {
            return null;
        }
    }
}
