using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Adds the class <c>System.SimulatorHooks</c> to the core library. Each of its fields can hold the address of a method
/// of the simulator, which then replaces a method of the runtime on threads whose <c>Inside</c> is not 0. The
/// simulator's own code and the runtime's own threads always get the original.
/// </summary>
internal sealed class HookClass
{
    /// <summary>The full name of the class.</summary>
    public const string Name = "System.SimulatorHooks";

    /// <summary>The hook that runs a static constructor of a program. It applies to every thread.</summary>
    public const string InitializerSlot = "RunInitializer";

    private readonly TypeDefinition _type;
    private readonly FieldDefinition _inside;

    public HookClass(ModuleDefinition core)
    {
        var types = core.TypeSystem;
        _type = new TypeDefinition(
            "System", "SimulatorHooks", TypeAttributes.Public | TypeAttributes.Abstract | TypeAttributes.Sealed,
            types.Object);
        core.Types.Add(_type);
        var threadStatic = core.GetType("System.ThreadStaticAttribute").Methods.Single(method => method.IsConstructor);
        _inside = Field("Inside", types.Int32);
        _inside.CustomAttributes.Add(new CustomAttribute(threadStatic));
        AddTable("Statics", types);
        AddTable("ThreadStatics", types).CustomAttributes.Add(new CustomAttribute(threadStatic));
        Declare(InitializerSlot);
        AddEmptyMethod("GiveWay", "ThreadGivesWay");
        AddEmptyMethod("Release", "ThreadReleases");
        AddEmptyMethod("UseCollection", "ThreadUsesCollection");
        AddEmptyMethod("Pass", "ThreadPasses", types.Int32);
        AddEmptyMethod("Poll", "ThreadPolls", types.Int32);
        AddIdentity("LockOf");
        AddThreadNumber("ProcessorCount", core.GetType("System.Environment"), "get_ProcessorCount");
        AddThreadNumber("CurrentThreadNumber", core.GetType("System.Environment"), "get_CurrentManagedThreadId");
        AddThreadNumber("ThreadNumber", core.GetType("System.Threading.Thread"), "get_ManagedThreadId");
    }

    /// <param name="type">The class in a core library that was written before.</param>
    public HookClass(TypeDefinition type)
    {
        _type = type;
        _inside = type.Fields.Single(field => field.Name == "Inside");
    }

    private enum Kind
    {
        Replace,
        Announce,
        Forbid,
    }

    /// <summary>The field that is not 0 on a thread that runs a simulated program.</summary>
    public FieldDefinition Inside => _inside;

    /// <summary>Adds the field of a hook for programs.</summary>
    public void Declare(string slot) => Slot(slot);

    /// <summary>Lets a hook replace a method.</summary>
    public void Replace(MethodDefinition method, string slot) => Prepend(method, slot, Kind.Replace, null);

    /// <summary>Reports calls of a method, which the simulator answers by an exception.</summary>
    public void Forbid(MethodDefinition method, string name) => Prepend(method, "Forbidden", Kind.Forbid, name);

    /// <summary>Gives a hook a name before the method runs.</summary>
    public void Report(MethodDefinition method, string slot, string name) => Prepend(method, slot, Kind.Forbid, name);

    /// <summary>Tells a hook the object and the arguments of a method before the method runs.</summary>
    public void Announce(MethodDefinition method, string slot) => Prepend(method, slot, Kind.Announce, null);

    private void Prepend(MethodDefinition method, string slot, Kind kind, string? name)
    {
        var module = method.Module;
        var field = module.ImportReference(Slot(slot));
        var il = method.Body.GetILProcessor();
        var original = method.Body.Instructions[0];
        List<Instruction> added =
        [
            il.Create(OpCodes.Ldsfld, field), il.Create(OpCodes.Brfalse, original),
            il.Create(OpCodes.Ldsfld, module.ImportReference(_inside)), il.Create(OpCodes.Brfalse, original),
        ];
        var site = new CallSite(kind == Kind.Replace ? Plain(module, method.ReturnType) : module.TypeSystem.Void);
        if (kind == Kind.Forbid)
        {
            added.Add(il.Create(OpCodes.Ldstr, name));
            site.Parameters.Add(new ParameterDefinition(module.TypeSystem.Object));
        }
        else
        {
            if (method.HasThis)
            {
                added.Add(il.Create(OpCodes.Ldarg_0));
                site.Parameters.Add(new ParameterDefinition(module.TypeSystem.Object));
            }

            foreach (var parameter in method.Parameters)
            {
                added.Add(il.Create(OpCodes.Ldarg, parameter));
                site.Parameters.Add(new ParameterDefinition(Plain(module, parameter.ParameterType)));
            }
        }

        added.Add(il.Create(OpCodes.Ldsfld, field));
        added.Add(il.Create(OpCodes.Calli, site));
        if (kind == Kind.Replace)
            added.Add(il.Create(OpCodes.Ret));
        foreach (var instruction in added)
            il.InsertBefore(original, instruction);
        // An inlined copy in precompiled code of another assembly would bypass the hook.
        method.AggressiveInlining = false;
    }

    private void AddEmptyMethod(string name, string slot, TypeReference? parameter = null)
    {
        var method = new MethodDefinition(
            name, MethodAttributes.Public | MethodAttributes.Static | MethodAttributes.HideBySig,
            _type.Module.TypeSystem.Void);
        _type.Methods.Add(method);
        if (parameter is not null)
            method.Parameters.Add(new ParameterDefinition(parameter));
        method.Body.GetILProcessor().Emit(OpCodes.Ret);
        Replace(method, slot);
    }

    /// <summary>Adds a method that returns its argument, unless its hook returns another object.</summary>
    private void AddIdentity(string name)
    {
        var any = _type.Module.TypeSystem.Object;
        var method = new MethodDefinition(
            name, MethodAttributes.Public | MethodAttributes.Static | MethodAttributes.HideBySig, any);
        _type.Methods.Add(method);
        method.Parameters.Add(new ParameterDefinition(any));
        method.Body.GetILProcessor().Emit(OpCodes.Ldarg_0);
        method.Body.GetILProcessor().Emit(OpCodes.Ret);
        Replace(method, name);
    }

    /// <summary>Adds a method with a hook in front of a property that can have none itself.</summary>
    private void AddThreadNumber(string name, TypeDefinition type, string getter)
    {
        var original = type.Methods.Single(method => method.Name == getter);
        var method = new MethodDefinition(
            name, MethodAttributes.Public | MethodAttributes.Static | MethodAttributes.HideBySig, original.ReturnType);
        _type.Methods.Add(method);
        var il = method.Body.GetILProcessor();
        if (original.HasThis)
        {
            method.Parameters.Add(new ParameterDefinition(type));
            il.Emit(OpCodes.Ldarg_0);
        }

        il.Emit(OpCodes.Call, original);
        il.Emit(OpCodes.Ret);
        Replace(method, name);
    }

    private FieldDefinition Slot(string name) =>
        _type.Fields.FirstOrDefault(field => field.Name == name) ?? Field(name, _type.Module.TypeSystem.IntPtr);

    private FieldDefinition Field(string name, TypeReference type)
    {
        var field = new FieldDefinition(name, FieldAttributes.Public | FieldAttributes.Static, type);
        _type.Fields.Add(field);
        return field;
    }

    /// <summary>
    /// Adds the table of the static fields of the process or thread that runs now, and a method that gives each type
    /// its place in such tables.
    /// </summary>
    private FieldDefinition AddTable(string name, TypeSystem types)
    {
        var table = Field(name, new ArrayType(types.Object));
        var count = Field($"{name}Count", types.Int32);
        var next = new MethodDefinition(
            $"Next{name}", MethodAttributes.Public | MethodAttributes.Static | MethodAttributes.HideBySig, types.Int32);
        _type.Methods.Add(next);
        var il = next.Body.GetILProcessor();
        il.Emit(OpCodes.Ldsfld, count);
        il.Emit(OpCodes.Ldc_I4_1);
        il.Emit(OpCodes.Add);
        il.Emit(OpCodes.Dup);
        il.Emit(OpCodes.Stsfld, count);
        il.Emit(OpCodes.Ret);
        return table;
    }

    /// <summary>Returns a type with the same layout that the simulator can name.</summary>
    private static TypeReference Plain(ModuleDefinition module, TypeReference type)
    {
        if (type.IsByReference || type.IsPointer || type is FunctionPointerType)
            return module.TypeSystem.IntPtr;
        if (type.IsPrimitive || type.MetadataType == MetadataType.Void)
            return type;
        if (!type.IsValueType)
            return module.TypeSystem.Object;
        var definition = type.Resolve();
        return definition.IsEnum ? Plain(module, definition.Fields.First(field => !field.IsStatic).FieldType) : type;
    }
}
