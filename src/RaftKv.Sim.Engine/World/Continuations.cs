using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftKv.Sim.World;

/// <summary>
/// Reads the objects in which runtime async keeps a suspended method. The JIT compiler makes their types, which have no
/// metadata, so <c>GetType</c> throws for them.
/// </summary>
internal static unsafe class Continuations
{
    public static bool Includes(object value) => RuntimeMembers.Continuation.IsInstanceOfType(value);

    /// <summary>The async method that a chain of continuations resumes first; null if it has none.</summary>
    public static MethodBase? FirstMethodOf(object? continuation)
    {
        for (; continuation is not null; continuation = RuntimeMembers.NextContinuation.GetValue(continuation))
        {
            var info = RuntimeHelpers.Box(
                ref *(byte*)Pointer.Unbox(RuntimeMembers.ResumeInfo.GetValue(continuation)!),
                RuntimeMembers.ResumeAddress.DeclaringType!.TypeHandle);
            var address = (nint)Pointer.Unbox(RuntimeMembers.ResumeAddress.GetValue(info)!);
            // The runtime's own continuations have no address. A method that only returns a task runs no more code.
            if (address != 0 && RuntimeMembers.MethodAtAddress.Invoke(null, [address]) is MethodBase method
                && method.MethodImplementationFlags.HasFlag(MethodImplAttributes.Async))
                return method;
        }

        return null;
    }

    /// <summary>The objects that a continuation refers to, such as those in the method's local variables.</summary>
    /// <remarks>
    /// It reads the collector's description of the type, which lies before the method table: the number of runs of
    /// references, and before that each run's offset, and its size minus that of the object.
    /// </remarks>
    public static List<object?> ReferencesOf(object continuation)
    {
        ref var data = ref Unsafe.As<StrongBox<byte>>(continuation).Value;
        var table = (nint*)Unsafe.Add(ref Unsafe.As<byte, nint>(ref data), -1);
        var (objectSize, runs) = (((uint*)table)[1], table[-1]);
        List<object?> references = [];
        for (var run = 1; run <= runs; run++)
        {
            var (offset, size) = (table[-2 * run], table[(-2 * run) - 1] + (nint)objectSize);
            if (offset < sizeof(nint) || size <= 0 || offset + size > objectSize)
                throw MemberLookup.Changed("its collector describes objects in an unknown way");
            ref var first = ref Unsafe.As<byte, object?>(ref Unsafe.Add(ref data, offset - sizeof(nint)));
            references.AddRange(MemoryMarshal.CreateReadOnlySpan(ref first, (int)size / sizeof(nint)));
        }

        // Each continuation refers at least to the next one.
        return runs > 0 ? references : throw MemberLookup.Changed("its collector describes objects in an unknown way");
    }
}
