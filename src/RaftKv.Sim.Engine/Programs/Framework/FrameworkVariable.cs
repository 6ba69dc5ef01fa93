using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace RaftKv.Sim.Programs;

/// <summary>One of the <see cref="FrameworkFields"/>, whose value changes with the process that runs.</summary>
internal abstract class FrameworkVariable
{
    private static readonly MethodInfo _clone =
        typeof(object).GetMethod(nameof(MemberwiseClone), BindingFlags.Instance | BindingFlags.NonPublic)!;

    /// <summary>Remembers the present value as the one with which each process starts.</summary>
    /// <returns>Null for a constant, which all processes can share.</returns>
    public static FrameworkVariable? Of(FieldInfo field, object? owner)
    {
        var value = field.GetValue(owner);
        if (field.IsInitOnly && (field.FieldType.IsValueType || ReferenceEquals(CopyOf(value), value)))
            return null;
        var type = typeof(Typed<>).MakeGenericType(field.FieldType);
        return (FrameworkVariable)Activator.CreateInstance(type, field, owner)!;
    }

    /// <summary>Returns a box with the value for a new process.</summary>
    public abstract object NewBox();

    /// <summary>Saves the field's value in one box, and gives it the value of another.</summary>
    public abstract void Exchange(object from, object to);

    /// <summary>Copies a lock or a collection. The framework replaces other values instead of changing them.</summary>
    private static object? CopyOf(object? value)
    {
        var type = value?.GetType();
        if (type == typeof(object) || value is Lock)
            return Activator.CreateInstance(type!);
        if (type == typeof(Hashtable) || type == typeof(ArrayList))
            return ((ICloneable)value!).Clone();
        if (type?.Name is "WeakHashtable" or "CollectibleKeyConcurrentHashtable`2")
            return Activator.CreateInstance(type, nonPublic: true);
        var kind = type is { IsGenericType: true } ? type.GetGenericTypeDefinition() : null;
        if (kind == typeof(List<>))
            return Activator.CreateInstance(type!, value);
        if (kind == typeof(Dictionary<,>) || kind == typeof(ConcurrentDictionary<,>))
            return Activator.CreateInstance(type!, value, type!.GetProperty("Comparer")!.GetValue(value));
        // The first replaces its array with each change, and the second is still empty.
        return kind?.Name is "SynchronizedList`1" or "DiagLinkedList`1" ? _clone.Invoke(value, null) : value;
    }

    private sealed class Typed<T> : FrameworkVariable
    {
        private readonly Address _address;
        private readonly T _first;

        /// <remarks>
        /// Reflection is too slow here, and refuses a static readonly field. Compiled code may rely on the class of the
        /// object in such a field, but it reads the field itself, and a copy has the same class.
        /// </remarks>
        public Typed(FieldInfo field, object? owner)
        {
            var method = new DynamicMethod(
                field.Name, typeof(T).MakeByRefType(), [typeof(object)], field.Module, skipVisibility: true);
            var il = method.GetILGenerator();
            if (!field.IsStatic)
                il.Emit(OpCodes.Ldarg_0);
            il.Emit(field.IsStatic ? OpCodes.Ldsflda : OpCodes.Ldflda, field);
            il.Emit(OpCodes.Ret);
            _address = method.CreateDelegate<Address>(owner ?? this);
            _first = _address();
        }

        private delegate ref T Address();

        public override object NewBox() => new StrongBox<T>((T)CopyOf(_first)!);

        public override void Exchange(object from, object to)
        {
            ref var field = ref _address();
            Unsafe.As<StrongBox<T>>(from).Value = field;
            field = Unsafe.As<StrongBox<T>>(to).Value!;
        }
    }
}
