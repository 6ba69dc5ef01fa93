using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The mutexes of SQLite in one process. A real one would stop the world while its owner waits for the simulated disk.
/// SQLite knows each by its number.
/// </summary>
internal sealed unsafe class SqliteMutexes(ProgramProcess process)
{
    /// <summary>The kinds from 2 on name SQLite's static mutexes. Each has its kind as its number.</summary>
    private const int FirstStatic = 2;
    private const int FirstDynamic = 32;

    private readonly Dictionary<nint, Holding> _held = [];
    private readonly List<(nint Mutex, Waiter Waiter)> _waiting = [];
    private nint _next = FirstDynamic;

    /// <summary><c>sqlite3_mutex_methods</c>.</summary>
    public static void** Methods { get; } = ProcessSqlite.Table(
        (delegate* unmanaged<int>)&SqliteVfs.Succeed, (delegate* unmanaged<int>)&SqliteVfs.Succeed,
        (delegate* unmanaged<int, nint>)&Create, (delegate* unmanaged<int>)&SqliteVfs.Succeed,
        (delegate* unmanaged<nint, void>)&Enter, (delegate* unmanaged<nint, int>)&TryEnter,
        (delegate* unmanaged<nint, void>)&Leave, null, null);

    private static SqliteMutexes Current => ProcessSqlite.Current.Mutexes;

    [UnmanagedCallersOnly]
    private static nint Create(int kind) => kind < FirstStatic ? Current._next++ : kind;

    [UnmanagedCallersOnly]
    private static int TryEnter(nint mutex) => Current.TryTake(mutex) ? SqliteResult.Ok : SqliteResult.Busy;

    [UnmanagedCallersOnly]
    private static void Enter(nint mutex)
    {
        while (!Current.TryTake(mutex))
            Current.WaitFor(mutex);
    }

    [UnmanagedCallersOnly]
    private static void Leave(nint mutex) => Current.Release(mutex);

    private bool TryTake(nint mutex)
    {
        ref var holding = ref CollectionsMarshal.GetValueRefOrAddDefault(_held, mutex, out var isHeld);
        if (isHeld && holding.Owner != Carrier.Current)
            return false;
        holding = new Holding(Carrier.Current, holding.Depth + 1);
        return true;
    }

    private void Release(nint mutex)
    {
        if (!_held.Remove(mutex, out var holding))
            return;
        if (holding.Depth > 1)
            _held.Add(mutex, holding with { Depth = holding.Depth - 1 });
        else if (_waiting.Count > 0 && !process.HasEnded)
            WakeAll(mutex);
    }

    private void WakeAll(nint mutex)
    {
        using var outside = HookTable.Leave();
        foreach (var (_, waiter) in _waiting.Where(each => each.Mutex == mutex))
            waiter.Wake();
        _waiting.RemoveAll(each => each.Mutex == mutex);
    }

    private void WaitFor(nint mutex)
    {
        using var outside = HookTable.Leave();
        try
        {
            _waiting.Add((mutex, new Waiter(process)));
            _waiting[^1].Waiter.Wait(-1);
        }
        catch (ProcessEndedException) when (_held.ContainsKey(mutex))
        {
            // This call can neither fail nor go on beside the owner. Give up on the thread.
            ProgramProcess.Carriers.Abandon();
        }
        catch (ProcessEndedException)
        {
            // The owner has left. The next access to a file fails, and takes this thread out of SQLite, too.
        }
    }

    private readonly record struct Holding(Carrier Owner, int Depth);
}
