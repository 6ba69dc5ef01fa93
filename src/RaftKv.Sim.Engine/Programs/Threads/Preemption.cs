using System.Diagnostics;
using System.Runtime.InteropServices;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The fault <c>threads</c> in one process. A real thread can lose its processor at any instruction, so each stop is
/// one that .NET allows.
/// </summary>
internal sealed class Preemption
{
    private const int LocksPerSwitch = 16;
    private const int PlacesPerSwitch = 32;
    private const int ItemsPerMove = 16;

    /// <summary>Switches become half as frequent after this many in a burst, or a long loop would take long.</summary>
    private const int SwitchesPerHalving = 64;

    private static readonly TimeSpan _longSwitch = TimeSpan.FromMicroseconds(200);
    private static readonly int[] _spacings = [1, 2, 8];

    private readonly ProgramProcess _process;
    private readonly IDecisions _choose;

    /// <summary>One of this many places is enabled. The fewer they are, the more often a thread stops there.</summary>
    private readonly int _spacing;
    private readonly int _salt;

    /// <summary>How often the thread has passed each enabled place in this turn.</summary>
    private readonly Dictionary<int, int> _visits = [];
    private long _turn;

    public Preemption(ProgramProcess process)
    {
        (_process, _choose) = (process, process.Host.Switches);
        _spacing = _spacings[_choose.Choose("share of places", _spacings.Length)];
        _salt = _choose.Choose("places", int.MaxValue);
    }

    private bool MaySwitch => !_process.HasEnded && !TypeInitializers.IsInitializing;

    private int Halvings => Math.Min(20, _process.Threads.Current.Burst.Switches / SwitchesPerHalving);

    /// <summary>Called when a thread begins or continues to run.</summary>
    public void BeginTurn()
    {
        _turn++;
        _visits.Clear();
    }

    /// <summary>Sometimes lets others run before a lock or an atomic operation.</summary>
    public void AtLock()
    {
        if (MaySwitch && _choose.Choose("give way", LocksPerSwitch << Halvings) == 0)
            Switch();
    }

    /// <summary>Sometimes lets others run at one of the <see cref="Runtime.ThreadPlaces"/>.</summary>
    /// <remarks>
    /// The framework caches the results of some of a program's code, which then runs only in a worker's first seed. A
    /// draw at each place would shift all later draws, so this uses hashes. The private runtime has fixed their seed.
    /// </remarks>
    public void AtPlace(int place)
    {
        if (!IsOneIn(_spacing, HashCode.Combine(_salt, place)) || !MaySwitch)
            return;
        var visit = CollectionsMarshal.GetValueRefOrAddDefault(_visits, place, out _)++;
        var isDue = IsOneIn((PlacesPerSwitch / _spacing) << Halvings, HashCode.Combine(_salt, place, _turn, visit));
        if (isDue && !FillsCacheOfFramework())
            Switch();
    }

    /// <summary>Sometimes gives the next items to another thread, so that an <c>await</c> continues there.</summary>
    public void AfterItem()
    {
        if (_process.HasEnded)
            return;
        if (_choose.Choose("other thread", ItemsPerMove) == 0)
            ProgramProcess.Carriers.Rotate();
    }

    private static bool IsOneIn(int powerOfTwo, int hash) => (hash & (powerOfTwo - 1)) == 0;

    /// <summary>Whether the thread runs code that later seeds skip, such as a JSON converter's constructor.</summary>
    /// <remarks>
    /// Give any other cache to each process: see <see cref="FrameworkFields"/>. That is impossible for the framework's
    /// static constructors, and each process would generate the code of its JSON contracts again.
    /// </remarks>
    private static bool FillsCacheOfFramework()
    {
        using var outside = HookTable.Leave();
        return new StackTrace().GetFrames().Any(frame => frame.GetMethod()
            is { Name: ".cctor" } or { DeclaringType.Name: "DefaultJsonTypeInfoResolver" or "CachingContext" });
    }

    private void Report(long ticks)
    {
        var scheduler = _process.Scheduler;
        scheduler.Faults.Add(CountedFault.ThreadSwitches);
        // Runs with their values are compared line by line, and a frame may disappear when its code gets hot.
        if (!scheduler.Trace.IsRecording || RunValues.AreRecorded)
            return;
        var frames = new StackTrace(fNeedFileInfo: true).GetFrames();
        var place = Array.Find(frames, frame => UserFrames.IsOfUser(frame, _process.Host.Code))
            ?? Array.Find(frames, UserFrames.IsOfProgram);
        var where = place is null ? "in the framework" : $"{new StackTrace(place)}".Trim();
        var time = Seconds.Duration(new TimeSpan(ticks));
        scheduler.Remark(_process.Loop, TraceKind.Switch, $"a thread lets others run for {time} {where}");
    }

    private void Switch()
    {
        using var outside = HookTable.Leave();
        _process.Threads.Current.Burst.Switches++;
        var ticks = _choose.Choose("how long", 2) * _choose.Exponential("time", _longSwitch).Ticks;
        Report(ticks);
        try
        {
            _process.Compute(ticks);
        }
        catch (ProcessEndedException)
        {
            // The program may be about to release a lock. Its next wait ends it.
        }
    }
}
