using System.Collections.Concurrent;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030, CA1001 // This class makes real threads take turns. Its events hold no handles.
/// <summary>
/// Stops the pool's thread that has taken one item, until the world lets it run. The world then waits for the end of
/// the item. So only one of the two threads runs at a time. This is for items that no <see cref="PrivatePoolQueue"/>
/// can catch.
/// </summary>
internal sealed class PoolGate
{
    /// <summary>On a busy machine, or beside tests that block its threads, the pool may need many seconds.</summary>
    private static readonly TimeSpan _deadline = TimeSpan.FromMinutes(1);

    private static readonly ConcurrentDictionary<long, PoolGate> _byItem = [];
    private static readonly ItemContext _duringItem = new();

    /// <summary>
    /// After an item, the pool clears both contexts of its thread. Nothing else tells that it has ended.
    /// </summary>
    private static readonly AsyncLocal<PoolGate?> _running = new(static change =>
    {
        if (change.ThreadContextChanged && SynchronizationContext.Current is null)
            change.PreviousValue?.End();
    });

    private readonly ManualResetEventSlim _isOpen = new();
    private readonly ManualResetEventSlim _hasEnded = new();
    private readonly long _item;
    private (Action Begin, Action End)? _turn;

    /// <param name="item">The hash code of an item that is not yet in the pool's queue.</param>
    public PoolGate(long item)
    {
        _item = item;
        // The items of two worlds may have the same hash code. Then the second waits until the first is taken.
        SpinWait.SpinUntil(() => _byItem.TryAdd(item, this), _deadline);
    }

    /// <summary>Waits on a thread of the pool, if the item that it has just taken has a gate.</summary>
    /// <returns>Whether it has one.</returns>
    public static bool Pass(long item)
    {
        // Each listener of the process hears of the item, and only the first may wait.
        if (_running.Value is not null || !_byItem.TryRemove(item, out var gate))
            return _running.Value is not null;
        gate._isOpen.Wait();
        if (gate._turn is not { } turn)
            return true;
        turn.Begin();
        SynchronizationContext.SetSynchronizationContext(_duringItem);
        _running.Value = gate;
        return true;
    }

    /// <summary>Lets the item run, and waits for its end.</summary>
    /// <param name="begin">Runs on the pool's thread before the item.</param>
    /// <param name="end">Runs there after the item.</param>
    /// <returns>False if the pool has not run it in time.</returns>
    public bool Run(Action begin, Action end)
    {
        _turn = (begin, end);
        _isOpen.Set();
        // The loop of a node examines each wait.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        var hasEnded = _hasEnded.Wait(_deadline);
        SynchronizationContext.SetSynchronizationContext(context);
        return hasEnded;
    }

    /// <summary>Gives the gate up. If the pool has the item, it runs it like any other.</summary>
    public void Abandon()
    {
        _turn = null;
        _byItem.TryRemove(KeyValuePair.Create(_item, this));
        _isOpen.Set();
    }

    private void End()
    {
        var turn = _turn;
        _turn = null;
        turn?.End();
        _hasEnded.Set();
    }

    /// <summary>Under a derived context, a task queues its awaiters, so each is judged as its own step.</summary>
    private sealed class ItemContext : SynchronizationContext;
}
#pragma warning restore RS0030, CA1001
