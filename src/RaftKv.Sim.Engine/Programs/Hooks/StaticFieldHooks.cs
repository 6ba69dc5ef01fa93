using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Leads reflection and generated code, such as compiled expressions, to the static fields of the process that runs
/// now. The fields that they name are empty, because the <see cref="StaticsMover"/> has moved them.
/// </summary>
internal static class StaticFieldHooks
{
    private static readonly Type _loadedField = HookTable.CoreType("System.Reflection.RtFieldInfo");

    public static object? GetField(object field, object? target)
    {
        MethodInfo? getter;
        using (HookTable.Leave())
        {
            if ((getter = AccessorOf((FieldInfo)field, StaticHolder.Getter)) is null)
                return ((FieldInfo)field).GetValue(target);
        }

        return Call(getter);
    }

    public static void SetField(object field, object? target, object? value, int flags, object? binder, object? culture)
    {
        var (info, setter) = ((FieldInfo)field, default(MethodInfo));
        using (HookTable.Leave())
        {
            if ((setter = AccessorOf(info, StaticHolder.Setter)) is null)
            {
                info.SetValue(target, value, (BindingFlags)flags, (Binder?)binder, (CultureInfo?)culture);
                return;
            }
        }

        if (info.IsInitOnly && !TypeInitializers.IsInitializing)
            throw new FieldAccessException($"Cannot set the readonly static field '{info.Name}'.");
        Call(setter, [value]);
    }

    public static void EmitField(object generator, OpCode code, object field)
    {
        using var outside = HookTable.Leave();
        var prefix = code == OpCodes.Ldsfld ? StaticHolder.Getter
            : code == OpCodes.Stsfld ? StaticHolder.Setter
            : code == OpCodes.Ldsflda ? StaticHolder.Address
            : null;
        if (prefix is not null && field?.GetType() == _loadedField && AccessorOf((FieldInfo)field, prefix) is { } call)
            ((ILGenerator)generator).Emit(OpCodes.Call, call);
        else
            ((ILGenerator)generator).Emit(code, (FieldInfo)field!);
    }

    /// <inheritdoc cref="TypeInitializers.Run"/>
    [StackTraceHidden]
    public static object RunInitializer(object fields, int place, nint code, string type) =>
        ProgramProcess.Current.Initializers.Run(fields, place, code, type);

    /// <summary>Runs the static constructor of a type.</summary>
    public static void Initialize(RuntimeTypeHandle type)
    {
        MethodInfo? initializer;
        using (HookTable.Leave())
        {
            if ((initializer = MethodOf(Type.GetTypeFromHandle(type), StaticHolder.Initializer)) is null)
            {
                RuntimeHelpers.RunClassConstructor(type);
                return;
            }
        }

        Call(initializer);
    }

    private static MethodInfo? AccessorOf(FieldInfo field, string prefix) =>
        field.IsStatic ? MethodOf(field.DeclaringType, prefix + field.Name) : null;

    private static MethodInfo? MethodOf(Type? type, string name) => type is { ContainsGenericParameters: false }
        ? type.GetMethod(name, BindingFlags.Static | BindingFlags.Public | BindingFlags.DeclaredOnly)
        : null;

    private static object? Call(MethodInfo method, object?[]? arguments = null) =>
        method.Invoke(null, BindingFlags.DoNotWrapExceptions, null, arguments, null);
}
