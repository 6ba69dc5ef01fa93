using System.Runtime.CompilerServices;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030 // This class keeps work away from real threads.
/// <summary>
/// Catches the work that this thread gives to the thread pool. The runtime puts continuations into the local queue of
/// the current thread, if it has one. This queue takes that place, and the pool's threads do not know it.
/// </summary>
internal sealed class PrivatePoolQueue
{
    private static readonly Action<Task, Thread?> _runTask =
        RuntimeMembers.ExecuteTask.CreateDelegate<Action<Task, Thread?>>();

    private readonly object _locals = RuntimeHelpers.GetUninitializedObject(RuntimeMembers.PoolLocals);
    private readonly Func<object?> _pop;
    private object? _replaced;

#pragma warning disable CA1816 // Its finalizer would hand the queue over to the pool.
    public PrivatePoolQueue()
    {
        GC.SuppressFinalize(_locals);
        var queue = Activator.CreateInstance(RuntimeMembers.LocalQueue.FieldType, nonPublic: true)!;
        RuntimeMembers.LocalQueue.SetValue(_locals, queue);
        RuntimeMembers.AssignedQueue.SetValue(_locals, GlobalPoolQueue.Queue);
        _pop = RuntimeMembers.LocalPop.CreateDelegate<Func<object?>>(queue);
    }
#pragma warning restore CA1816

    public bool IsInstalled { get; private set; }

    /// <summary>Runs an item of the pool on this thread.</summary>
    public static void Run(object item) =>
        // An item leaves its own context behind, because the pool resets it.
        ExecutionContext.Run(ExecutionContext.Capture()!, Execute, item);

    /// <summary>Makes this the local queue of the current thread, until <see cref="Remove"/>.</summary>
    public void Install()
    {
        if (IsInstalled)
            return;
        (_replaced, IsInstalled) = (RuntimeMembers.LocalsOfThread.GetValue(null), true);
        RuntimeMembers.LocalsOfThread.SetValue(null, _locals);
    }

    /// <summary>Gives the current thread its own queue back.</summary>
    /// <returns>The items that were caught, oldest first.</returns>
    public Stack<object> Remove()
    {
        RuntimeMembers.LocalsOfThread.SetValue(null, _replaced);
        (_replaced, IsInstalled) = (null, false);
        Stack<object> items = [];
        while (_pop() is { } item)
            items.Push(item);
        return items;
    }

    private static void Execute(object? item)
    {
        if (item is Task task)
            _runTask(task, null);
        else
            ((IThreadPoolWorkItem)item!).Execute();
    }
}
#pragma warning restore RS0030
