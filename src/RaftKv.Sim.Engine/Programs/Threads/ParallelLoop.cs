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
internal sealed class ParallelLoop(ProgramProcess process, object firstWorker) : SimEvent
{
    private static readonly Type _worker =
        typeof(Parallel).Assembly.GetType("System.Threading.Tasks.TaskReplicator+Replica", throwOnError: true)!;

    private static readonly FieldInfo _call =
        _worker.GetField("_replicator", BindingFlags.Instance | BindingFlags.NonPublic)!;

    private static readonly FieldInfo _furtherWorkers =
        _worker.GetField("_remainingConcurrency", BindingFlags.Instance | BindingFlags.NonPublic)!;

    private static readonly ConditionalWeakTable<object, ParallelLoop> _loops = [];

    /// <summary>A loop with <c>MaxDegreeOfParallelism</c> gets its workers, as from a pool that has grown.</summary>
    private readonly bool _hasOwnLimit = (int)_furtherWorkers.GetValue(firstWorker)! < short.MaxValue;

    private readonly List<ProgramThread> _threads = [];
    private readonly Queue<object> _queued = [];
    private EventHandle? _starvation;
    private int _addedThreads;

    /// <summary>Includes the workers that yield, as <c>Task.Wait</c> does before it blocks.</summary>
    private int Blocked => Math.Max(
        _threads.Count(thread => thread.Waiter is { Reason: not WaitReason.Processor }),
        _threads.Count - process.Pool.Computing);

    /// <summary>Returns the loop of which an item of the pool is a worker; null for any other item.</summary>
    public static ParallelLoop? Of(ProgramProcess process, object? item) =>
        item is Task { AsyncState: { } state } && _worker.IsInstanceOfType(state)
            ? OfWorker(process, state)
            : null;

    /// <summary>Lets a worker run on the current thread, or keeps it until there may be room.</summary>
    public bool TryBegin(object worker)
    {
        if (!_hasOwnLimit && Blocked >= Math.Max(ProcessPool.Processors, process.Pool.Minimum.Workers) + _addedThreads)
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

    private static ParallelLoop OfWorker(ProgramProcess process, object worker) =>
        _loops.GetOrAdd(_call.GetValue(worker)!, _ => new ParallelLoop(process, worker));

    private void OfferQueued()
    {
        _starvation = null;
        while (_queued.TryDequeue(out var worker))
            process.QueueItem(worker);
    }
}
