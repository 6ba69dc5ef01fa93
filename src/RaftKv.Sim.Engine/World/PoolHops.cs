using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030 // This class keeps work away from real threads.
/// <summary>
/// Runs the steps that .NET's own asynchronous types give to the thread pool, such as those of channels, semaphores and
/// <c>Task.WhenAny</c>. They run in order, right after the callback that has caused them. A user's own code on the pool
/// is an escape, because on a real node it would run beside the loop.
/// </summary>
internal sealed class PoolHops(Scheduler scheduler, EscapeDetector detector)
{
    /// <summary>Only the first stacks of a run have lines of source code, which are slow to look up.</summary>
    private const int StacksWithLines = 16;

    private const int MostWrappers = 4;

    /// <summary>The compiler may later inline a channel's methods into these, and so remove their frames.</summary>
    private static readonly ConcurrentDictionary<MethodBase, bool> _callersOfChannels = [];

    private readonly Queue<Hop> _hops = [];
    private PrivatePoolQueue? _queue;
    private int _count;

    /// <summary>Notes an item that the world's thread is about to give to the pool.</summary>
    /// <param name="id">The item's hash code.</param>
    public void Add(long id)
    {
        var stack = new StackTrace(fNeedFileInfo: _count++ < StacksWithLines);
        // A channel uses the pool's global queue.
        _hops.Enqueue(new Hop(id, stack) { Gate = IsOfChannel(stack) ? new PoolGate(id) : null });
        (_queue ??= new()).Install();
    }

    /// <summary>Runs all steps, also those that they cause.</summary>
    /// <exception cref="EscapeException">An item is no step of .NET's own types.</exception>
    public void RunAll()
    {
        while (_hops.TryPeek(out var hop))
        {
            Collect();
            if (hop.Item is { } item)
                RunHere(item, hop.Stack);
            else if (hop.Gate is { } gate)
                RunOnPool(gate);
            else
                throw new EscapeException(EscapeDetector.Describe(hop.Stack));
            _hops.Dequeue();
        }
    }

    /// <summary>Forgets the steps that have not run.</summary>
    public void Abandon()
    {
        Collect();
        while (_hops.TryDequeue(out var hop))
            hop.Gate?.Abandon();
    }

    private static bool IsOfChannel(StackTrace stack)
    {
        var callers = stack.GetFrames().Select(frame => frame.GetMethod()).OfType<MethodBase>()
            .SkipWhile(method => method.Module == typeof(PoolHops).Module)
            .SkipWhile(method => method.Module == typeof(object).Module).ToArray();
        if (callers is not [var first, ..])
            return false;
        if (first.DeclaringType?.IsIn("System.Threading.Channels") != true)
            return _callersOfChannels.ContainsKey(first);
        foreach (var caller in callers)
            _callersOfChannels.TryAdd(caller, true);
        return true;
    }

    private void RunHere(object item, StackTrace stack)
    {
        var (type, name) = CodeOf(item, MostWrappers);
        if (!type.IsIn(nameof(System)) || type.IsIn("System.Net"))
            throw new EscapeException(EscapeDetector.Describe(stack, $"{name} would run on the thread pool"));
        // The step would continue the async methods of a process that its own callback has ended.
        if (scheduler.Current is not { IsStopped: true })
            PrivatePoolQueue.Run(item);
    }

    /// <summary>Finds the async method or the delegate that an item runs.</summary>
    private static (Type Type, string Name) CodeOf(object item, int depth)
    {
        var type = item.GetType();
        if (Array.Find(type.GenericTypeArguments, typeof(IAsyncStateMachine).IsAssignableFrom) is { } method)
            return (method, NameOf(method, method.Name));
        if (item is Delegate callback)
        {
            var owner = callback.Method.DeclaringType ?? typeof(PoolHops);
            return depth > 0 && owner.IsIn("System.Runtime.CompilerServices") && callback.Target is { } wrapper
                ? CodeOf(wrapper, depth - 1)
                : (owner, NameOf(owner, callback.Method.Name));
        }

        var parts = ObjectFields.Of(type).Select(field => field.GetValue(item)).ToArray();
        // A source of a ValueTask passes the async method as the state of a general callback.
        var inner = Array.Find(parts, part => part is Task && part.GetType().Name.Contains("StateMachine"))
            ?? Array.Find(parts, part => part is Delegate);
        return depth > 0 && inner is not null && type.IsIn(nameof(System)) && !IsCombinator(type)
            ? CodeOf(inner, depth - 1)
            : (type, $"{type}");
    }

    /// <summary>Names a method as its source does. A lambda gets the name of the method that contains it.</summary>
    private static string NameOf(Type type, string method)
    {
        while (type is { Name: ['<', ..], DeclaringType: { } outer })
            type = outer;
        var name = method.Contains("g__", StringComparison.Ordinal)
            ? method.Split("g__")[1].Split('|')[0]
            : method.TrimStart('<').Split('>')[0];
        return $"{(method.Contains(">b__", StringComparison.Ordinal) ? "a lambda in " : "")}{type.Name}.{name}";
    }

    /// <summary>
    /// Such an item tells <c>WhenAny</c> or its like of a task. It holds that task, but does not run it.
    /// </summary>
    private static bool IsCombinator(Type type) => type.Name == "CompletionActionInvoker";

    private void RunOnPool(PoolGate gate)
    {
        var hasRun = gate.Run(Follow, () =>
        {
            Collect();
            detector.Follow(isHere: false);
        });
        Follow();
        if (!hasRun)
            throw new EscapeException("a channel needs a thread of the pool, and all have been busy for a minute");

        void Follow()
        {
            scheduler.Adopt();
            detector.Follow(isHere: true);
        }
    }

    /// <summary>Gives the hops their items. Call it on the thread that has added them.</summary>
    private void Collect()
    {
        if (_queue is not { IsInstalled: true })
            return;
        foreach (var item in _queue.Remove())
        {
            var hop = _hops.FirstOrDefault(hop => hop.Item is null && hop.Id == item.GetHashCode());
            hop?.Gate?.Abandon();
            hop?.Item = item;
        }
    }

    private sealed record Hop(long Id, StackTrace Stack)
    {
        public PoolGate? Gate { get; init; }

        public object? Item { get; set; }
    }
}
#pragma warning restore RS0030
