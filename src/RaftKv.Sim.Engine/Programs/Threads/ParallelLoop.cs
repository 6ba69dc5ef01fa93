using System.Reflection;
using System.Runtime.CompilerServices;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Limits the blocked workers of one call of <see cref="Parallel"/>. Each worker queues the next, so a pool that
/// replaces blocked threads at once would start one for each item.
/// </summary>
/// <remarks>
/// Only the loop's own workers queue here. So whatever they wait for still gets a thread, also an inner loop.
/// </remarks>
internal sealed class ParallelLoop(ProgramProcess process) : SimEvent
{
    private static readonly Type _worker =
        typeof(Parallel).Assembly.GetType("System.Threading.Tasks.TaskReplicator+Replica", throwOnError: true)!;

    private static readonly FieldInfo _call =
        _worker.GetField("_replicator", BindingFlags.Instance | BindingFlags.NonPublic)!;

    private static readonly ConditionalWeakTable<object, ParallelLoop> _loops = [];

    private readonly List<ProgramThread> _threads = [];
    private readonly Queue<object> _queued = [];
    private EventHandle? _starvation;
    private int _addedThreads;

    private int Blocked => _threads.Count(thread => thread.Waiter is { Reason: not WaitReason.Processor });

    /// <summary>Returns the loop of which an item of the pool is a worker; null for any other item.</summary>
    public static ParallelLoop? Of(ProgramProcess process, object? item) =>
        item is Task { AsyncState: { } state } && _worker.IsInstanceOfType(state)
            ? _loops.GetOrAdd(_call.GetValue(state)!, static (_, owner) => new ParallelLoop(owner), process)
            : null;

    /// <summary>Lets a worker run on the current thread, or keeps it until there may be room.</summary>
    public bool TryBegin(object worker)
    {
        if (Blocked >= Math.Max(ProcessPool.Processors, process.Pool.Minimum.Workers) + _addedThreads)
        {
            _queued.Enqueue(worker);
            _starvation ??= process.Scheduler.After(new TimeSpan(ProcessPool.StarvationTicks), process.Loop, this, 0);
            return false;
        }

        _threads.Add(process.Threads.Of(Thread.CurrentThread));
        return true;
    }

    /// <summary>Called when the current thread's worker has returned. Workers do so between items, too.</summary>
    public void End()
    {
        _threads.Remove(process.Threads.Current);
        if (_starvation is { } timer)
            process.Scheduler.Cancel(timer);
        OfferQueued();
    }

    /// <summary>No worker has returned for a while. The items may wait for each other.</summary>
    public override void Fire(long argument)
    {
        _addedThreads++;
        OfferQueued();
    }

    private void OfferQueued()
    {
        _starvation = null;
        while (_queued.TryDequeue(out var worker))
            process.QueueItem(worker);
    }
}
