using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Moves the static fields of one type into an object that each process has for itself. The type gets methods that
/// read, write and address the fields. They look the object up in the table of the process that runs now, and create
/// it when it is first used. Then also the static constructor runs.
/// </summary>
internal sealed class StaticHolder
{
    /// <summary>Begins the name of the method that reads a field. The field's name follows.</summary>
    public const string Getter = "get$";

    /// <summary>Begins the name of the method that writes a field.</summary>
    public const string Setter = "set$";

    /// <summary>Begins the name of the method that returns a reference to a field.</summary>
    public const string Address = "address$";

    /// <summary>The name of the method that runs the static constructor, unless the process has done that.</summary>
    public const string Initializer = "of$process";

    private readonly TypeDefinition _type;
    private readonly TypeDefinition _holder;
    private readonly TypeReference _self;
    private readonly TypeReference _instance;
    private readonly FieldReference _table;
    private readonly FieldReference _place;
    private readonly FieldReference _runInitializer;
    private readonly string _suffix;

    /// <param name="type">The type whose fields move.</param>
    /// <param name="hooks">The class with the tables.</param>
    /// <param name="isOfThread">True for fields that each thread has for itself.</param>
    public StaticHolder(TypeDefinition type, TypeDefinition hooks, bool isOfThread)
    {
        _type = type;
        _suffix = isOfThread ? "$thread" : "$process";
        var module = type.Module;
        var table = isOfThread ? "ThreadStatics" : "Statics";
        _table = module.ImportReference(hooks.Fields.Single(field => field.Name == table));
        _runInitializer = module.ImportReference(hooks.Fields.Single(field => field.Name == HookClass.InitializerSlot));
        _holder = new TypeDefinition(
            "", _suffix, TypeAttributes.NestedPublic | TypeAttributes.Sealed | TypeAttributes.BeforeFieldInit,
            module.TypeSystem.Object);
        type.NestedTypes.Add(_holder);
        CopyGenericParameters();
        (_self, _instance) = (WithOwnArguments(type), WithOwnArguments(_holder));
        AddConstructor();
        // Not in the type itself, where code that lists all static fields would find it.
        var place = new FieldDefinition(
            "$place", FieldAttributes.Public | FieldAttributes.Static, module.TypeSystem.Int32);
        _holder.Fields.Add(place);
        _place = new FieldReference(place.Name, place.FieldType, _instance);
        AddLookup(module.ImportReference(hooks.Methods.Single(method => method.Name == $"Next{table}")), isOfThread);
    }

    /// <summary>The method that returns the object with the fields. Calling it runs the static constructor.</summary>
    public MethodReference Lookup { get; private set; } = null!;

    /// <summary>Moves one field.</summary>
    public void Move(FieldDefinition field)
    {
        var moved = new FieldDefinition(field.Name, FieldAttributes.Public, InHolder(field.FieldType));
        _holder.Fields.Add(moved);
        var reference = new FieldReference(moved.Name, moved.FieldType, _instance);
        var isVolatile = field.FieldType is RequiredModifierType;
        Add(Getter + field.Name, field.FieldType, il => Access(il, OpCodes.Ldfld));
        Add(Setter + field.Name, _type.Module.TypeSystem.Void, il =>
        {
            il.Body.Method.Parameters.Add(new ParameterDefinition(field.FieldType));
            il.Emit(OpCodes.Call, Lookup);
            il.Emit(OpCodes.Ldarg_0);
            if (isVolatile)
                il.Emit(OpCodes.Volatile);
            il.Emit(OpCodes.Stfld, reference);
        });
        Add(Address + field.Name, new ByReferenceType(field.FieldType), il => Access(il, OpCodes.Ldflda));

        void Access(ILProcessor il, OpCode code)
        {
            il.Emit(OpCodes.Call, Lookup);
            if (isVolatile && code == OpCodes.Ldfld)
                il.Emit(OpCodes.Volatile);
            il.Emit(code, reference);
        }
    }

    private void AddConstructor()
    {
        var types = _type.Module.TypeSystem;
        var constructor = new MethodDefinition(
            ".ctor",
            MethodAttributes.Public | MethodAttributes.SpecialName | MethodAttributes.RTSpecialName
                | MethodAttributes.HideBySig,
            types.Void);
        _holder.Methods.Add(constructor);
        var il = constructor.Body.GetILProcessor();
        il.Emit(OpCodes.Ldarg_0);
        il.Emit(OpCodes.Call, new MethodReference(".ctor", types.Void, types.Object) { HasThis = true });
        il.Emit(OpCodes.Ret);
    }

    private void AddLookup(MethodReference nextPlace, bool isOfThread)
    {
        var initializer = isOfThread ? null : _type.Methods.FirstOrDefault(method => method.Name == ".cctor");
        if (initializer is not null)
        {
            initializer.Name = "$cctor";
            initializer.Attributes = MethodAttributes.Public | MethodAttributes.Static | MethodAttributes.HideBySig;
        }

        var constructor = new MethodReference(".ctor", _type.Module.TypeSystem.Void, _instance) { HasThis = true };
        var create = Add($"create{_suffix}", _instance, il =>
        {
            il.Emit(OpCodes.Newobj, constructor);
            if (initializer is null)
                Publish(il);
            else
                Initialize(il);
        });
        create.NoInlining = true;
        var lookup = Add($"of{_suffix}", _instance, il =>
        {
            var hasPlace = il.Create(OpCodes.Ldsfld, _table);
            var exists = il.Create(OpCodes.Nop);
            il.Emit(OpCodes.Ldsfld, _place);
            il.Emit(OpCodes.Brtrue, hasPlace);
            il.Emit(OpCodes.Call, nextPlace);
            il.Emit(OpCodes.Stsfld, _place);
            il.Append(hasPlace);
            il.Emit(OpCodes.Ldsfld, _place);
            il.Emit(OpCodes.Ldelem_Ref);
            il.Emit(OpCodes.Dup);
            il.Emit(OpCodes.Brtrue, exists);
            il.Emit(OpCodes.Pop);
            il.Emit(OpCodes.Call, new MethodReference(create.Name, _instance, _self));
            il.Append(exists);
        });
        lookup.AggressiveInlining = true;
        Lookup = new MethodReference(lookup.Name, _instance, _self);
    }

    /// <summary>Puts the new object into the table, and leaves it on the stack.</summary>
    private void Publish(ILProcessor il)
    {
        il.Body.InitLocals = true;
        il.Body.Variables.Add(new VariableDefinition(_instance));
        il.Emit(OpCodes.Stloc_0);
        il.Emit(OpCodes.Ldsfld, _table);
        il.Emit(OpCodes.Ldsfld, _place);
        il.Emit(OpCodes.Ldloc_0);
        il.Emit(OpCodes.Stelem_Ref);
        il.Emit(OpCodes.Ldloc_0);
    }

    /// <summary>
    /// Gives the new object and the static constructor to the simulator. That returns another object if another thread
    /// came first.
    /// </summary>
    private void Initialize(ILProcessor il)
    {
        var types = _type.Module.TypeSystem;
        var hook = new CallSite(types.Object);
        foreach (var parameter in (TypeReference[])[types.Object, types.Int32, types.IntPtr, types.String])
            hook.Parameters.Add(new ParameterDefinition(parameter));
        il.Emit(OpCodes.Ldsfld, _place);
        il.Emit(OpCodes.Ldftn, new MethodReference("$cctor", types.Void, _self));
        il.Emit(OpCodes.Ldstr, _type.FullName);
        il.Emit(OpCodes.Ldsfld, _runInitializer);
        il.Emit(OpCodes.Calli, hook);
    }

    private MethodDefinition Add(string name, TypeReference returned, Action<ILProcessor> write)
    {
        var method = new MethodDefinition(
            name, MethodAttributes.Public | MethodAttributes.Static | MethodAttributes.HideBySig, returned);
        _type.Methods.Add(method);
        var il = method.Body.GetILProcessor();
        write(il);
        il.Emit(OpCodes.Ret);
        return method;
    }

    private void CopyGenericParameters()
    {
        foreach (var parameter in _type.GenericParameters)
        {
            _holder.GenericParameters.Add(new GenericParameter(parameter.Name, _holder)
            {
                Attributes = parameter.Attributes & ~GenericParameterAttributes.VarianceMask,
            });
        }

        foreach (var parameter in _type.GenericParameters)
        {
            foreach (var constraint in parameter.Constraints)
            {
                _holder.GenericParameters[parameter.Position].Constraints.Add(
                    new GenericParameterConstraint(InHolder(constraint.ConstraintType)));
            }
        }
    }

    private TypeReference WithOwnArguments(TypeDefinition type)
    {
        if (!type.HasGenericParameters)
            return type;
        var instance = new GenericInstanceType(type);
        foreach (var parameter in _type.GenericParameters)
            instance.GenericArguments.Add(parameter);
        return instance;
    }

    /// <summary>Replaces the generic parameters of the type with those of the holder.</summary>
    private TypeReference InHolder(TypeReference type)
    {
        switch (type)
        {
            case GenericParameter parameter when parameter.Owner == _type:
                return _holder.GenericParameters[parameter.Position];
            case GenericInstanceType instance:
                var copy = new GenericInstanceType(instance.ElementType);
                foreach (var argument in instance.GenericArguments)
                    copy.GenericArguments.Add(InHolder(argument));
                return copy;
            case ArrayType array:
                return new ArrayType(InHolder(array.ElementType), array.Rank);
            case RequiredModifierType modified:
                return new RequiredModifierType(modified.ModifierType, InHolder(modified.ElementType));
            case PointerType pointer:
                return new PointerType(InHolder(pointer.ElementType));
            default:
                return type;
        }
    }
}
