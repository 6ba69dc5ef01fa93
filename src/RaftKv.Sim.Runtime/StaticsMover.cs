using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Gives each simulated process its own static fields, while all processes share the compiled code. A separate copy of
/// the code for each process would have to be compiled each time, which takes a hundred times longer than most seeds.
/// </summary>
/// <param name="module">The module to change.</param>
/// <param name="hooks">The class <see cref="HookClass"/> in the patched core library.</param>
/// <param name="isRewritten">Tells by its name whether another assembly gets the same treatment.</param>
internal sealed class StaticsMover(ModuleDefinition module, TypeDefinition hooks, Func<string, bool> isRewritten)
{
    private readonly Dictionary<FieldReference, bool> _isMoved = [];

    /// <summary>Moves the module's fields, and replaces all uses of moved fields, also of other modules.</summary>
    public void Run()
    {
        TypeDefinition[] types = [.. module.GetTypes()];
        MethodDefinition[] methods = [.. types.SelectMany(type => type.Methods)];
        foreach (var method in methods)
        {
            if (HasCode(method))
                Redirect(method);
            else
                RedirectAccessor(method);
        }

        TypeDefinition[] stateful = [.. types.Where(type => !IsStateless(type))];
        MoveModuleInitializer(stateful);
        foreach (var type in stateful)
            Move(type);
    }

    private void Move(TypeDefinition type)
    {
        var fields = type.Fields.Where(IsVariable).ToLookup(IsOfThread);
        var constructor = type.GetStaticConstructor();
        // A type with a static constructor runs it before its first method or instance. One with only initial values
        // waits for the first use of a field.
        MethodDefinition[] entries = constructor is null || type.IsBeforeFieldInit
            ? []
            : [.. EntriesOf(type).Except([constructor])];
        foreach (var isOfThread in (bool[])[false, true])
        {
            if (!fields.Contains(isOfThread) && (isOfThread || constructor is null))
                continue;
            var holder = new StaticHolder(type, hooks, isOfThread);
            foreach (var field in fields[isOfThread])
                holder.Move(field);
            if (!isOfThread)
                CallFirst(entries, holder);
        }
    }

    /// <summary>Lets each process run the module's initializer before any other code of the module.</summary>
    private void MoveModuleInitializer(IEnumerable<TypeDefinition> types)
    {
        if (module.GetType("<Module>")?.GetStaticConstructor() is not { } initializer)
            return;
        var type = new TypeDefinition(
            "", "$Module", TypeAttributes.Abstract | TypeAttributes.Sealed, module.TypeSystem.Object);
        module.Types.Add(type);
        var constructor = new MethodDefinition(".cctor", initializer.Attributes, module.TypeSystem.Void);
        type.Methods.Add(constructor);
        (initializer.Name, initializer.Attributes) = ("$cctor", MethodAttributes.Assembly | MethodAttributes.Static);
        var il = constructor.Body.GetILProcessor();
        il.Emit(OpCodes.Call, initializer);
        il.Emit(OpCodes.Ret);
        CallFirst(types.SelectMany(EntriesOf), new StaticHolder(type, hooks, isOfThread: false));
    }

    private void Redirect(MethodDefinition method)
    {
        foreach (var use in method.Body.Instructions)
        {
            if (use.OpCode.Code is not (Code.Ldsfld or Code.Stsfld or Code.Ldsflda)
                || use.Operand is not FieldReference field || !IsMoved(field))
                continue;
            var (prefix, returned) = use.OpCode.Code switch
            {
                Code.Ldsfld => (StaticHolder.Getter, field.FieldType),
                Code.Stsfld => (StaticHolder.Setter, module.TypeSystem.Void),
                _ => (StaticHolder.Address, new ByReferenceType(field.FieldType)),
            };
            var target = new MethodReference(prefix + field.Name, returned, field.DeclaringType);
            if (use.OpCode.Code is Code.Stsfld)
                target.Parameters.Add(new ParameterDefinition(field.FieldType));
            // No instruction grows, so all short jumps still reach their targets.
            (use.OpCode, use.Operand) = (OpCodes.Call, target);
            if (use.Previous?.OpCode == OpCodes.Volatile)
                use.Previous.OpCode = OpCodes.Nop;
        }
    }

    /// <summary>Turns an <c>[UnsafeAccessor]</c> of a moved field into one of the method that addresses it.</summary>
    private void RedirectAccessor(MethodDefinition method)
    {
        const int StaticMethod = 2, StaticField = 4;
        var accessor = Attribute(method, "UnsafeAccessorAttribute");
        if (accessor?.ConstructorArguments is not [{ Value: StaticField } kind] || !method.HasParameters)
            return;
        var owner = method.Parameters[0];
        var isMoved = Attribute(owner, "UnsafeAccessorTypeAttribute")?.ConstructorArguments[0].Value is string named
            ? System.Reflection.Metadata.TypeName.TryParse(named, out var parsed)
                && (parsed.AssemblyName is null || isRewritten(parsed.AssemblyName.Name))
            : Resolve(owner.ParameterType) is TypeDefinition type && HasMovedFields(type);
        if (!isMoved)
            return;
        var name = accessor.Properties.FirstOrDefault().Argument.Value as string ?? method.Name;
        accessor.ConstructorArguments[0] = new CustomAttributeArgument(kind.Type, StaticMethod);
        accessor.Properties.Clear();
        accessor.Properties.Add(new("Name", new(module.TypeSystem.String, StaticHolder.Address + name)));
    }

    private bool IsMoved(FieldReference field)
    {
        if (_isMoved.TryGetValue(field, out var isMoved))
            return isMoved;
        // Only a module's own fields are examined: another module may change without a new copy of this one.
        return _isMoved[field] = Resolve(field.DeclaringType) is TypeDefinition type && HasMovedFields(type)
            && (type.Module != module || (Resolve(field) is FieldDefinition own && IsVariable(own)));
    }

    private bool HasMovedFields(TypeDefinition type) =>
        !IsStateless(type) && (type.Module == module || isRewritten(type.Module.Assembly.Name.Name));

    /// <summary>The methods that can run before there is an instance of a type.</summary>
    private static IEnumerable<MethodDefinition> EntriesOf(TypeDefinition type) =>
        type.Methods.Where(method => HasCode(method) && (method.IsConstructor || method.IsStatic));

    /// <summary>An <c>extern</c> method has a body without instructions.</summary>
    private static bool HasCode(MethodDefinition method) => method is { HasBody: true, Body.Instructions.Count: > 0 };

    private static void CallFirst(IEnumerable<MethodDefinition> methods, StaticHolder holder)
    {
        foreach (var method in methods)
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

    private static bool IsOfThread(FieldDefinition field) => Attribute(field, "ThreadStaticAttribute") is not null;

    private static CustomAttribute? Attribute(ICustomAttributeProvider owner, string name) =>
        owner.CustomAttributes.FirstOrDefault(attribute => attribute.AttributeType.Name == name);

    /// <summary>Returns a definition; null: its assembly is missing.</summary>
    public static IMemberDefinition? Resolve(MemberReference member)
    {
        try
        {
            return member.Resolve();
        }
        catch (AssemblyResolutionException)
        {
            return null;
        }
    }
}
