using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;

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
        _hops.Enqueue(IsOfChannel(stack)
            ? new Hop(id, stack) { Gate = new PoolGate(id), Segment = GlobalPoolQueue.KeepNextItems() }
            : new Hop(id, stack));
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
                RunOnPool(gate, hop);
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
        if (PoolItems.UsersCodeIn(item) is { } name)
            throw Escape(name, stack);
        // The step would continue the async methods of a process that its own callback has ended.
        if (scheduler.Current is not { IsStopped: true })
            PrivatePoolQueue.Run(item);
    }

    private static EscapeException Escape(string name, StackTrace stack) =>
        new(EscapeDetector.Describe(stack, $"{name} would run on the thread pool"));

    private void RunOnPool(PoolGate gate, Hop hop)
    {
        var name = GlobalPoolQueue.Find(hop.Segment, hop.Id) is { } item ? PoolItems.UsersCodeIn(item) : null;
        // Nothing can take the item back from the pool. So it runs now, while the world waits, and the run ends first.
        if (name is not null)
            scheduler.Fail(scheduler.Current, Escape(name, hop.Stack));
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

        /// <summary>See <see cref="GlobalPoolQueue.KeepNextItems"/>.</summary>
        public object? Segment { get; init; }

        public object? Item { get; set; }
    }
}
#pragma warning restore RS0030
