namespace RaftKv.Sim.Programs;

/// <summary>Hooks of weak references and of the garbage collector. See <see cref="WeakTargets"/>.</summary>
internal static class CollectorHooks
{
    public static void WeakReferenceCreated(object reference, object? target, bool tracksResurrection) =>
        WeakTargetSet(reference, target);

    public static void WeakTargetSet(object reference, object? target)
    {
        using var outside = HookTable.Leave();
        WeakTargets.Hold(reference, target);
    }

    public static void Collect()
    {
        using (HookTable.Leave())
            WeakTargets.Collect();
    }

    /// <summary>Called before the runtime's own method, which checks the arguments.</summary>
    public static void CollectsGeneration(int generation, GCCollectionMode mode, bool isBlocking, bool compacts)
    {
        if (mode != GCCollectionMode.Optimized)
            Collect();
    }
}
