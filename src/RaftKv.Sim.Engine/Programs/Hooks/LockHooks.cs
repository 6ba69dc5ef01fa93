namespace RaftKv.Sim.Programs;

/// <summary>
/// Hooks of <see cref="Monitor"/>. The real locks stay in use. Only waiting for them is simulated, because a thread
/// that really waits would stop the world.
/// </summary>
internal static class LockHooks
{
    private static readonly List<(object Lock, Waiter Waiter)> _contenders = [];
    private static readonly Dictionary<object, List<Waiter>> _sleepers = new(ReferenceEqualityComparer.Instance);

    /// <summary>Gives each process its own lock for an object that all processes share.</summary>
    public static object LockOf(object target)
    {
        if (target is not (string or System.Reflection.MemberInfo))
            return target;
        var own = ProgramProcess.Current.Locks;
        return own.TryGetValue(target, out var found) ? found : own[target] = new object();
    }

    public static void MonitorEnter(object target)
    {
        using (HookTable.Leave())
            Enter(target, -1);
    }

    public static bool MonitorTryEnterFor(object target, int milliseconds)
    {
        using var outside = HookTable.Leave();
        CheckTimeout(milliseconds);
        return Enter(target, milliseconds);
    }

    public static bool MonitorWait(object target, int milliseconds)
    {
        using var outside = HookTable.Leave();
        CheckTimeout(milliseconds);
        CheckEntered(target);
        var waiter = new Waiter(ProgramProcess.Current, WaitReason.Pulse);
        if (!_sleepers.TryGetValue(target, out var sleepers))
            _sleepers.Add(target, sleepers = []);
        sleepers.Add(waiter);
        var depth = 0;
        for (; Monitor.IsEntered(target); depth++)
            Monitor.Exit(target);
        try
        {
            return waiter.Wait(milliseconds * TimeSpan.TicksPerMillisecond);
        }
        finally
        {
            if (sleepers.Remove(waiter) && sleepers.Count == 0)
                _sleepers.Remove(target);
            // Also the code of an ended process leaves its locks in order.
            for (; depth > 0; depth--)
                Enter(target, -1, isInterruptible: false);
        }
    }

    public static void MonitorPulse(object target)
    {
        using var outside = HookTable.Leave();
        CheckEntered(target);
        if (!_sleepers.TryGetValue(target, out var sleepers))
            return;
        var first = sleepers[0];
        sleepers.RemoveAt(0);
        if (sleepers.Count == 0)
            _sleepers.Remove(target);
        first.Wake();
    }

    public static void MonitorPulseAll(object target)
    {
        using var outside = HookTable.Leave();
        CheckEntered(target);
        if (!_sleepers.Remove(target, out var sleepers))
            return;
        foreach (var sleeper in sleepers)
            sleeper.Wake();
        sleepers.Clear();
    }

    /// <summary>
    /// Wakes those who wait for a lock that is free. Called when program code gives way, which is the only time when a
    /// lock can have been released.
    /// </summary>
    internal static void Released()
    {
        for (var i = 0; i < _contenders.Count; i++)
        {
            var (target, waiter) = _contenders[i];
            if (Monitor.IsEntered(target) || !Monitor.TryEnter(target))
                continue;
            Monitor.Exit(target);
            _contenders.RemoveAt(i--);
            waiter.Wake();
        }
    }

    /// <summary>Forgets everybody who waited in a world that has ended.</summary>
    internal static void Reset()
    {
        _contenders.Clear();
        _sleepers.Clear();
    }

    private static bool Enter(object target, int milliseconds, bool isInterruptible = true)
    {
        if (Monitor.TryEnter(target))
            return true;
        var process = ProgramProcess.Current;
        var deadline = milliseconds < 0
            ? long.MaxValue
            : process.NowTicks + (milliseconds * TimeSpan.TicksPerMillisecond);
        while (process.NowTicks < deadline)
        {
            var waiter = new Waiter(process, WaitReason.Lock) { Subject = target, IsInterruptible = isInterruptible };
            _contenders.Add((target, waiter));
            try
            {
                waiter.Wait(milliseconds < 0 ? -1 : deadline - process.NowTicks);
            }
            finally
            {
                _contenders.RemoveAll(contender => contender.Waiter == waiter);
            }

            if (Monitor.TryEnter(target))
                return true;
        }

        return false;
    }

    private static void CheckTimeout(int millisecondsTimeout) =>
        ArgumentOutOfRangeException.ThrowIfLessThan(millisecondsTimeout, Timeout.Infinite);

    private static void CheckEntered(object target)
    {
        if (!Monitor.IsEntered(target))
            throw new SynchronizationLockException();
    }
}
