using System.Reflection;
using System.Reflection.Emit;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Connects methods of the simulator with the hooks of the <see cref="PrivateRuntime"/>. A hook applies only to a
/// thread that is inside a simulated program, so the simulator's own code always gets the real thing.
/// </summary>
internal static class HookTable
{
    private const BindingFlags Any =
        BindingFlags.Static | BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>The number of types with static fields that a process can use for the first time.</summary>
    private const int NewTypes = 8000;

    private static readonly Type _hooks = typeof(object).Assembly.GetType(PrivateRuntime.HookClassName)
        ?? throw new InvalidOperationException("This process does not run on the simulator's runtime.");

    private static readonly Func<int> _isInside = Getter<int>("Inside");
    private static readonly Action<int> _setInside = Setter<int>("Inside");
    private static readonly Action<object?[]?> _setStatics = Setter<object?[]?>("Statics");
    private static readonly Action<object?[]?> _setThreadStatics = Setter<object?[]?>("ThreadStatics");

    /// <summary>True while the current thread runs code of a simulated program.</summary>
    public static bool IsInside => _isInside() != 0;

    /// <summary>Fills the hooks that the public static methods of some classes are named after.</summary>
    public static void Fill(params ReadOnlySpan<Type> classes)
    {
        foreach (var method in classes.ToArray().SelectMany(
            type => type.GetMethods(BindingFlags.Static | BindingFlags.Public | BindingFlags.DeclaredOnly)))
        {
            var slot = _hooks.GetField($"Sys_{method.Name}") ?? _hooks.GetField(method.Name)
                ?? throw new InvalidOperationException($"The runtime has no hook {method.Name}.");
            // Compile it now: a hook may run where the compiler cannot, for example while a lock is taken.
            System.Runtime.CompilerServices.RuntimeHelpers.PrepareMethod(method.MethodHandle);
            slot.SetValue(null, method.MethodHandle.GetFunctionPointer());
        }
    }

    /// <summary>Leaves the simulated program until the result is disposed.</summary>
    public static Stay Leave()
    {
        var before = _isInside();
        _setInside(0);
        return new Stay(before);
    }

    /// <summary>Enters a simulated program until the result is disposed.</summary>
    public static Stay Enter()
    {
        _setInside(1);
        return new Stay(0);
    }

    /// <summary>Returns an empty table for the static fields of a process.</summary>
    public static object?[] NewStatics() =>
        new object?[NewTypes + (int)_hooks.GetField("StaticsCount")!.GetValue(null)!];

    /// <summary>Returns an empty table for the static fields of a thread.</summary>
    public static object?[] NewThreadStatics() =>
        new object?[(NewTypes / 8) + (int)_hooks.GetField("ThreadStaticsCount")!.GetValue(null)!];

    /// <summary>Sets the table of static fields that simulated programs see.</summary>
    public static void SetStatics(object?[] table) => _setStatics(table);

    /// <summary>Sets the table of static fields that simulated programs see on the current thread.</summary>
    public static void SetThreadStatics(object?[] table) => _setThreadStatics(table);

    /// <summary>Returns a non-public method of the runtime as a delegate.</summary>
    public static TDelegate Original<TDelegate>(Type type, string name)
        where TDelegate : Delegate =>
        type.GetMethods(Any).Single(method => method.Name == name && Fits(method, typeof(TDelegate)))
            .CreateDelegate<TDelegate>();

    /// <summary>Returns the address of a non-public method of the runtime.</summary>
    public static nint Address(Type type, string name) =>
        (type.GetMethod(name, Any) ?? throw new MissingMethodException(type.FullName, name))
        .MethodHandle.GetFunctionPointer();

    /// <summary>Returns a type of the runtime's core library.</summary>
    public static Type CoreType(string name) => typeof(object).Assembly.GetType(name, throwOnError: true)!;

    private static bool Fits(MethodInfo method, Type type)
    {
        var invoke = type.GetMethod("Invoke")!;
        return method.GetParameters().Length + (method.IsStatic ? 0 : 1) == invoke.GetParameters().Length;
    }

    private static Func<T> Getter<T>(string name)
    {
        var method = new DynamicMethod($"get {name}", typeof(T), [], typeof(object).Module, skipVisibility: true);
        var il = method.GetILGenerator();
        il.Emit(OpCodes.Ldsfld, _hooks.GetField(name)!);
        il.Emit(OpCodes.Ret);
        return method.CreateDelegate<Func<T>>();
    }

    private static Action<T> Setter<T>(string name)
    {
        var method = new DynamicMethod($"set {name}", null, [typeof(T)], typeof(object).Module, skipVisibility: true);
        var il = method.GetILGenerator();
        il.Emit(OpCodes.Ldarg_0);
        il.Emit(OpCodes.Stsfld, _hooks.GetField(name)!);
        il.Emit(OpCodes.Ret);
        return method.CreateDelegate<Action<T>>();
    }

    /// <summary>A stay on one side. Disposing it goes back to where the thread was before.</summary>
    internal readonly ref struct Stay(int before)
    {
        public void Dispose() => _setInside(before);
    }
}
