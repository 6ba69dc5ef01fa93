using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Gives objects the same hash codes in each run. The runtime draws them for each real thread, and they decide the
/// order in a <c>ConcurrentDictionary</c> or an <c>ImmutableHashSet</c> whose keys are objects.
/// </summary>
internal static unsafe class IdentityHooks
{
    /// <summary>The bits of an object's header that say that the others are its hash code.</summary>
    private const int HasHashCode = 0x0C00_0000;

    private const int HashBits = 0x03FF_FFFF;

    /// <summary>The bits that only the garbage collector uses.</summary>
    private const int OfCollector = unchecked((int)0xE000_0000);

    /// <summary>Called for an object that has no hash code yet.</summary>
    public static int ObjectNative_GetHashCodeSlow(void* handle)
    {
        using var outside = HookTable.Leave();
        var target = Unsafe.AsRef<object>(handle);
        var code = Math.Max(1, CodeOf(target) & HashBits);
        fixed (byte* fields = &Unsafe.As<StrongBox<byte>>(target).Value)
        {
            // While an object is locked, its header is in use, and the runtime chooses the code.
            var header = (int*)(fields - sizeof(nint)) - 1;
            var before = *header & OfCollector;
            Interlocked.CompareExchange(ref *header, before | HasHashCode | code, before);
        }

        return RuntimeHelpers.GetHashCode(target);
    }

    /// <summary>
    /// Types and their members outlive a seed, so their codes come from their names. Other objects are counted for each
    /// type, so that one which the framework makes only in the first seed changes no code of another type.
    /// </summary>
    private static int CodeOf(object target)
    {
        if (target is MemberInfo or Assembly or Module && target.GetType().Assembly == typeof(object).Assembly)
            return NameOf(target).GetHashCode(StringComparison.Ordinal);
        var (counts, type) = (ProgramProcess.Current.HashedObjects, target.GetType());
        var count = counts[type.TypeHandle.Value] = counts.GetValueOrDefault(type.TypeHandle.Value) + 1;
        return HashCode.Combine(type.Name.GetHashCode(StringComparison.Ordinal), count);
    }

    private static string NameOf(object target) => target switch
    {
        Type type => $"{type}",
        MemberInfo member => $"{member.DeclaringType}.{member.Name}",
        Assembly assembly => $"{assembly.FullName}",
        _ => ((Module)target).ScopeName,
    };
}
