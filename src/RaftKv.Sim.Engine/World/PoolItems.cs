using System.Reflection;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace RaftKv.Sim.World;

/// <summary>Finds out whose code an item of the thread pool runs.</summary>
internal static class PoolItems
{
    /// <summary>Each operator of an asynchronous query adds two steps.</summary>
    private const int MostSteps = 32;

    /// <returns>The name of the method; null if the item runs only steps of .NET's own asynchronous types.</returns>
    public static string? UsersCodeIn(object item) => CodeOf(item, MostSteps);

    private static string? CodeOf(object? item, int steps)
    {
        if (item is null || steps-- == 0)
            return null;
        if (Continuations.Includes(item))
            return Continuations.FirstMethodOf(item) is { } resumed ? NameIfUsers(resumed) : null;
        var type = item.GetType();
        if (Derives(type, RuntimeMembers.RuntimeAsyncTask))
            return CodeOf(RuntimeMembers.StateOfTask.GetValue(item), steps);
        if (Array.Find(type.GenericTypeArguments, typeof(IAsyncStateMachine).IsAssignableFrom) is { } machine)
            return NameIfUsers(machine, machine.Name) ?? ConsumerOfIterator(item, steps);
        if (RuntimeMembers.ChannelOperation.IsInstanceOfType(item))
            return AwaiterOf(item, steps);
        if (item is Delegate callback)
        {
            return callback.Method.DeclaringType?.IsIn("System.Runtime.CompilerServices") == true
                ? CodeOf(callback.Target, steps)
                : NameIfUsers(callback.Method);
        }

        if (!IsOfDotNet(type))
            return $"{type}";
        // Such an item tells WhenAny or its like of a task. It holds that task, but does not run it.
        if (type == RuntimeMembers.Combinator)
            return null;
        var parts = ObjectFields.Of(type).Select(field => field.GetValue(item)).ToArray();
        // A source of a ValueTask passes the async method as the state of a general callback.
        return CodeOf(Array.Find(parts, IsAsyncMethod) ?? Array.Find(parts, part => part is Delegate), steps);
    }

    /// <summary>An iterator, such as that of <c>ReadAllAsync</c>, calls a consumer without a context itself.</summary>
    private static string? ConsumerOfIterator(object box, int steps)
    {
        if (!Derives(box.GetType(), RuntimeMembers.MachineBox)
            || Read(box, RuntimeMembers.StateMachine.Name) is not { } machine)
            return null;
        var promise = Array.Find(
            ObjectFields.Of(machine.GetType()),
            field => field.FieldType == typeof(ManualResetValueTaskSourceCore<bool>));
        return promise is null ? null : AwaiterOf(promise.GetValue(machine)!, steps);
    }

    private static string? AwaiterOf(object source, int steps)
    {
        var (callback, state, context) = RuntimeMembers.Awaiter;
        var captured = Read(source, context);
        if (captured is SynchronizationContext or TaskScheduler
            || RuntimeMembers.SchedulerAndContext.IsInstanceOfType(captured))
            return null;
        var method = Read(source, state);
        return CodeOf(IsAsyncMethod(method) ? method : Read(source, callback), steps);
    }

    private static object? Read(object owner, string name) =>
        Array.Find(ObjectFields.Of(owner.GetType()), field => field.Name == name)!.GetValue(owner);

    private static bool IsAsyncMethod(object? part) => part is Task
        && (Derives(part.GetType(), RuntimeMembers.MachineBox)
            || Derives(part.GetType(), RuntimeMembers.RuntimeAsyncTask));

    private static bool Derives(Type type, Type generic) =>
        ObjectFields.WithBases(type).Any(each => each.IsGenericType && each.GetGenericTypeDefinition() == generic);

    private static bool IsOfDotNet(Type type) => type.IsIn(nameof(System)) && !type.IsIn("System.Net");

    private static string? NameIfUsers(MethodBase method) =>
        method.DeclaringType is { } type ? NameIfUsers(type, method.Name) : method.Name;

    /// <summary>Names a method as its source does. A lambda gets the name of the method that contains it.</summary>
    private static string? NameIfUsers(Type type, string method)
    {
        if (IsOfDotNet(type))
            return null;
        while (type is { Name: ['<', ..], DeclaringType: { } outer })
            type = outer;
        var name = method.Contains("g__", StringComparison.Ordinal)
            ? method.Split("g__")[1].Split('|')[0]
            : method.TrimStart('<').Split('>')[0];
        return $"{(method.Contains(">b__", StringComparison.Ordinal) ? "a lambda in " : "")}{type.Name}.{name}";
    }
}
