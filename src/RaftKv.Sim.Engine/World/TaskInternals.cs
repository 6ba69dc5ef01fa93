using System.Reflection;
using System.Runtime.ExceptionServices;

namespace RaftKv.Sim.World;

/// <summary>Reads what the runtime knows about the exceptions of tasks, and has no public member for.</summary>
internal static class TaskInternals
{
    private const int MostObjects = 1_000_000;

    /// <summary>
    /// Whether an exception was captured since its last throw, as a task captures it. A capture marks the stack in the
    /// exception, so a second capture changes nothing. Ask only once for each throw.
    /// </summary>
    public static bool WasCaptured(Exception exception)
    {
        var before = StackOf(exception).ToArray();
        ExceptionDispatchInfo.Capture(exception);
        return StackOf(exception).SequenceEqual(before);
    }

    /// <summary>Whether code has awaited the task of a holder, or has read its exception.</summary>
    public static bool IsObserved(object holder) => RuntimeMembers.IsHandled.GetValue(holder) is true;

    /// <summary>The first exception in a holder. Reading it here does not count as an observation.</summary>
    public static Exception? ExceptionOf(object holder) => ExceptionsOf(holder).FirstOrDefault();

    /// <summary>Finds the failed tasks that an object can reach.</summary>
    /// <returns>The objects in which these tasks hold their exceptions, by exception.</returns>
    public static ILookup<object, object> HoldersFrom(object root) => ReachableFrom(root)
        .Where(RuntimeMembers.ExceptionHolder.IsInstanceOfType)
        .SelectMany(ExceptionsOf, (holder, exception) => (Holder: holder, Exception: (object)exception))
        .ToLookup(each => each.Exception, each => each.Holder, ReferenceEqualityComparer.Instance);

    private static IEnumerable<Exception> ExceptionsOf(object holder) =>
        ((List<ExceptionDispatchInfo>?)RuntimeMembers.FaultExceptions.GetValue(holder) ?? [])
        .Select(each => each.SourceException);

    private static ReadOnlySpan<sbyte> StackOf(Exception exception) =>
        RuntimeMembers.StackOfException.GetValue(exception) switch
        {
            null => [],
            sbyte[] frames => frames,
            object[] and [sbyte[] frames, ..] => frames,
            _ => throw MemberLookup.Changed("its exceptions keep their stacks in an unknown way"),
        };

    private static IEnumerable<object> ReachableFrom(object root)
    {
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance) { root };
        Queue<object> open = new([root]);
        while (seen.Count < MostObjects && open.TryDequeue(out var next))
        {
            yield return next;
            foreach (var part in PartsOf(next))
            {
                // The last three lead out of the run, or are large and hold no task.
                if (part is not (null or string or MemberInfo or Thread or Trace) && seen.Add(part))
                    open.Enqueue(part);
            }
        }
    }

    private static IEnumerable<object?> PartsOf(object value) => value switch
    {
        Array array => MayRefer(array.GetType().GetElementType()!) ? array.Cast<object?>() : [],
        _ when Continuations.Includes(value) => Continuations.ReferencesOf(value),
        _ => ObjectFields.Of(value.GetType()).Where(field => MayRefer(field.FieldType))
            .Select(field => field.GetValue(value)),
    };

    private static bool MayRefer(Type type) =>
        type is { IsPrimitive: false, IsEnum: false, IsPointer: false, IsFunctionPointer: false };
}
