using System.Runtime.CompilerServices;
using System.Transactions;

namespace RaftKv.Threads;

/// <summary>Programs that can see when the garbage collector runs.</summary>
internal static class Garbage
{
    private static object? _kept;

    public static bool TargetsLiveUntilCollect() => TargetsLiveUntil(GC.Collect);

    public static bool TargetsLiveUntilYoungCollect() => TargetsLiveUntil(() => GC.Collect(0));

    public static bool SurvivorLivesUntilNextCollect()
    {
        var reference = KeepNewObject();
        GC.Collect();
        _kept = null;
        ProvokeCollector();
        var hasSurvived = reference.IsAlive;
        GC.Collect();
        return hasSurvived && !reference.IsAlive;
    }

    /// <summary>Kestrel has a weak reference for each connection, and a long seed must not keep them all.</summary>
    public static bool DroppedReferencesDoNotPileUp()
    {
        const int PerRound = 1000;
        ConditionalWeakTable<object, object?> targets = [];
        for (var round = 0; round < 10; round++)
        {
            for (var made = 0; made < PerRound; made++)
                _ = new WeakReference(NewKeyOf(targets));
            ProvokeCollector();
        }

        return targets.Count() < 3 * PerRound;
    }

    public static bool ReplacedTargetsAreFree()
    {
        ConditionalWeakTable<object, object?> targets = [];
        var reference = new WeakReference<object?>(null);
        for (var round = 0; round < 1000; round++)
            reference.SetTarget(NewKeyOf(targets));
        ProvokeCollector();
        return targets.Count() < 10 && reference.TryGetTarget(out _);
    }

    /// <summary>Nobody touches the pages of these 3 GiB, so they take little real memory.</summary>
    public static bool LargeWeakCacheShrinks()
    {
        var cache = Enumerable.Range(0, 48)
            .Select(_ => new WeakReference(GC.AllocateUninitializedArray<byte>(64 << 20)))
            .ToList();
        return cache.Exists(entry => !entry.IsAlive);
    }

    /// <summary>The framework's timer for time-outs ticks until the collector has taken the last transaction.</summary>
    public static void Transaction() => CommitAndThen(() => { });

    public static void TransactionAndGarbage() => CommitAndThen(ProvokeCollector);

    private static void CommitAndThen(Action action)
    {
        var thread = new Thread(Commit);
        thread.Start();
        thread.Join();
        action();
        Thread.Sleep(3000);
    }

    private static void Commit()
    {
        using var transaction = new CommittableTransaction();
        transaction.Commit();
    }

    private static bool TargetsLiveUntil(Action collect)
    {
        var probes = ReferencesOfEachKind();
        ProvokeCollector();
        var haveSurvived = probes.All(isAlive => isAlive());
        collect();
        return haveSurvived && !probes.Any(isAlive => isAlive());
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static Func<bool>[] ReferencesOfEachKind()
    {
        var plain = new WeakReference(new object());
        var changed = new WeakReference(null) { Target = new object() };
        var typed = new WeakReference<object>(new object());
        var changedTyped = new WeakReference<object?>(null);
        changedTyped.SetTarget(new object());
        return
        [
            () => plain.IsAlive, () => changed.IsAlive,
            () => typed.TryGetTarget(out _), () => changedTyped.TryGetTarget(out _),
        ];
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference KeepNewObject()
    {
        _kept = new object();
        return new WeakReference(_kept);
    }

    /// <summary>The simulator leaves the keys of such a table to the real collector.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static object NewKeyOf(ConditionalWeakTable<object, object?> table)
    {
        var key = new object();
        table.Add(key, null);
        return key;
    }

    /// <summary>Allocates until a full collection has taken a large array, which no smaller collection does.</summary>
    private static void ProvokeCollector()
    {
        var arrays = new ConditionalWeakTable<byte[], object?>();
        for (var added = 0; arrays.Count() == added; added++)
            arrays.Add(new byte[1 << 20], null);
    }
}
