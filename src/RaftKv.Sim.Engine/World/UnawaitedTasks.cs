using System.Runtime.CompilerServices;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030 // Only the collector knows that a task was dropped.
/// <summary>Finds the exceptions that have ended a task of a node, and that nobody has seen.</summary>
/// <remarks>
/// An exception is a suspect while a task has captured it, and nobody has thrown it again. Few runs end with one, and
/// only those pay for a garbage collection. That collection makes the runtime report each dropped task, so it does not
/// matter whether an earlier one has done so. A search finds the tasks that the run still holds.
/// </remarks>
internal sealed class UnawaitedTasks(Scheduler scheduler)
{
    private const int FewSuspects = 256;

    private static readonly ConditionalWeakTable<Exception, Suspect> _byException = [];

    [ThreadStatic]
    private static UnawaitedTasks? _ofThread;

    private readonly List<Exception> _thrown = [];
    private readonly List<Suspect> _open = [];
    private readonly List<Suspect> _unseen = [];
    private int _pruneAt = FewSuspects;

    static UnawaitedTasks()
    {
        AppDomain.CurrentDomain.FirstChanceException += static (_, thrown) => _ofThread?.Note(thrown.Exception);
        TaskScheduler.UnobservedTaskException += static (_, dropped) =>
        {
            foreach (var exception in dropped.Exception.InnerExceptions)
            {
                if (_byException.TryGetValue(exception, out var suspect))
                    suspect.Dropped = exception;
            }
        };
    }

    /// <summary>
    /// The object from which a search reaches all state of the run. Null: tasks that are still held do not count,
    /// because the caller of the world may yet look at them.
    /// </summary>
    public object? Root { get; set; }

    /// <summary>The time for which a running process may hold a failed task before it awaits it.</summary>
    public TimeSpan Grace { get; set; }

    /// <summary>Ends <see cref="Listen"/>.</summary>
    public static void HandBackTo(UnawaitedTasks? previous) => _ofThread = previous;

    /// <summary>Begins to hear of the exceptions on this thread.</summary>
    /// <returns>The previous listener.</returns>
    public UnawaitedTasks? Listen()
    {
        var previous = _ofThread;
        _ofThread = this;
        return previous;
    }

    /// <summary>Looks where the exceptions of a callback have ended up.</summary>
    public void EndCallback(SimLoop? loop)
    {
        if (_thrown.Count == 0)
            return;
        foreach (var exception in _thrown)
        {
            var isCaptured = loop is not null && TaskInternals.WasCaptured(exception);
            if (_byException.TryGetValue(exception, out var earlier))
                earlier.IsThrownAgain = true;
            if (!isCaptured)
                continue;
            var suspect = new Suspect(exception, loop!, scheduler.NowTicks) { Dropped = earlier?.Dropped };
            _byException.AddOrUpdate(exception, suspect);
            _open.Add(suspect);
        }

        _thrown.Clear();
        if (_open.Count < _pruneAt)
            return;
        _open.RemoveAll(suspect => suspect.IsCleared);
        _pruneAt = FewSuspects + (2 * _open.Count);
    }

    /// <summary>Judges a process that is about to end. Afterwards, all its tasks would look dropped.</summary>
    public void EndProcess(SimLoop loop)
    {
        if (_open.Count == 0)
            return;
        _open.RemoveAll(suspect => suspect.Loop == loop && suspect.IsInjected);
        Examine(suspect => suspect.Loop == loop);
    }

    /// <summary>Returns the first exception that nobody has seen, without those of injected disk errors.</summary>
    public WorldFailure? FindFailure() => Find(suspect => !suspect.IsInjected);

    /// <summary>
    /// Returns the first injected disk error that a running process has not seen. It may explain a failure. It is none
    /// itself: of two flushes that fail together, correct code often awaits only one.
    /// </summary>
    public WorldFailure? FindDiskError() => Find(suspect => suspect is { IsInjected: true, Loop.IsStopped: false });

    private void Note(Exception exception)
    {
        // A cancelled task has not failed.
        if (exception is not OperationCanceledException && !_thrown.Contains(exception))
            _thrown.Add(exception);
    }

    private WorldFailure? Find(Predicate<Suspect> counts)
    {
        Examine(counts);
        var first = _unseen.Where(suspect => counts(suspect) && IsLost(suspect)).MinBy(suspect => suspect.AtTicks);
        return first is null
            ? null
            : new WorldFailure(first.AtTicks, first.Loop.Name, new UnawaitedTaskException(first.Exception!));
    }

    private bool IsLost(Suspect suspect)
    {
        if (suspect.IsThrownAgain)
            return false;
        if (suspect.Holders is not { } holders)
            return true;
        var hadItsTime = suspect.Waited >= Grace
            || (scheduler.IsIdle && suspect.Loop is { IsStopped: false, IsPaused: false });
        return hadItsTime && !holders.All(TaskInternals.IsObserved);
    }

    /// <summary>Closes some suspects. Those whose task is dropped or held move to <see cref="_unseen"/>.</summary>
    private void Examine(Predicate<Suspect> selects)
    {
        var suspects = _open.FindAll(selects);
        _open.RemoveAll(selects);
        // Young objects are cheap to collect, and most suspects are young.
        foreach (var generation in (ReadOnlySpan<int>)[1, GC.MaxGeneration])
        {
            if (!suspects.Exists(IsUnknown))
                break;
            GC.Collect(generation);
            GC.WaitForPendingFinalizers();
        }

        var held = Root is not null && suspects.Exists(IsUnknown) ? TaskInternals.HoldersFrom(Root) : null;
        foreach (var suspect in suspects.Where(suspect => !suspect.IsThrownAgain))
        {
            if (suspect.Dropped is null && suspect.Exception is { } exception && held?.Contains(exception) == true)
                suspect.Holders = [.. held[exception]];
            if (suspect.Dropped is not null || suspect.Holders is not null)
                _unseen.Add(suspect);
        }

        static bool IsUnknown(Suspect suspect) => suspect is { IsCleared: false, Dropped: null };
    }

    private sealed class Suspect(Exception exception, SimLoop loop, long atTicks)
    {
        private readonly WeakReference _exception = new(exception, trackResurrection: true);
        private readonly TimeSpan _activeBefore = loop.ActiveTime;

        public SimLoop Loop => loop;

        public long AtTicks => atTicks;

        public bool IsInjected { get; } = InjectedFaultException.HasCaused(exception);

        public bool IsThrownAgain { get; set; }

        /// <summary>The exception, once the runtime has reported its task as dropped.</summary>
        public Exception? Dropped { get; set; }

        /// <summary>See <see cref="TaskInternals.HoldersFrom"/>; null: no search has found any.</summary>
        public object[]? Holders { get; set; }

        public Exception? Exception => (Exception?)_exception.Target;

        /// <summary>Whether somebody has seen the exception. Otherwise its report would keep it alive.</summary>
        public bool IsCleared => IsThrownAgain || !_exception.IsAlive;

        public TimeSpan Waited => loop.ActiveTime - _activeBefore;
    }
}
#pragma warning restore RS0030

/// <summary>A task has failed, and nobody has awaited it or read its exception.</summary>
internal sealed class UnawaitedTaskException(Exception cause)
    : Exception($"a task that nobody awaits has thrown {cause.GetType().Name}: {cause.Message}", cause);
