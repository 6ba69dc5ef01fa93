using System.Diagnostics;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Tells after a failure which threads of a process wait, where, and for whom.</summary>
internal sealed class BlockedThreads(ProgramProcess process)
{
    private const int MostNotes = 6;

    /// <summary>A shorter wait for a lock is ordinary contention.</summary>
    private const long LongWaitTicks = TimeSpan.TicksPerSecond;

    private readonly Dictionary<object, ProgramThread?> _holders = new(ReferenceEqualityComparer.Instance);

    /// <param name="isHang">False: only long waits for locks and initializers count, with their owners.</param>
    public IEnumerable<string> Describe(bool isHang)
    {
        var blocked = process.Threads.Blocked
            .OrderBy(thread => (thread.Waiter!.Reason, thread.Waiter.SinceTicks)).ToList();
        var stuck = blocked.FindAll(IsStuck);
        var owners = stuck.Select(thread => OwnerOf(thread.Waiter!)).OfType<ProgramThread>().Intersect(blocked);
        var suspects = stuck.Union(owners).ToList();
        return (isHang ? suspects.Union(blocked) : suspects)
            .GroupBy(thread => DescribeWait(thread.Waiter!, suspects.Contains(thread)))
            .Where(alike => alike.Key is not null)
            .Take(MostNotes)
            .Select(alike => NoteOf(alike.First(), alike.Count() - 1, alike.Key!));
    }

    private bool IsStuck(ProgramThread thread) =>
        thread.Waiter is { Reason: WaitReason.Lock or WaitReason.Initializer, IsOver: false } waiter
        && process.Scheduler.NowTicks - waiter.SinceTicks >= LongWaitTicks;

    private string NoteOf(ProgramThread first, int others, string wait)
    {
        var who = others == 0 ? NameOf(first.Real) : $"{NameOf(first.Real)}, like {others} more,";
        return $"on {process.Host.Node} since {Seconds.Moment(first.Waiter!.SinceTicks)}, {who} {wait}";
    }

    /// <returns>Null for the idle thread of a library, and for a main method that only runs its host.</returns>
    private string? DescribeWait(Waiter waiter, bool isSuspect)
    {
        var code = process.Host.Code;
        var stack = waiter.Carrier.Ask(() => new StackTrace(fNeedFileInfo: true).GetFrames());
        var frames = UserFrames.Describe(stack, code);
        var called = stack.TakeWhile(frame => !UserFrames.IsOfUser(frame, code)).Select(frame => frame.GetMethod())
            .Where(method => method is { IsPublic: true, DeclaringType.IsVisible: true })
            .Select(method => $"{method!.DeclaringType!.Name.Split('`')[0]}.{method.Name}").ToList();
        if (!isSuspect && (frames.Length == 0 || called.Contains("HostingAbstractionsHostExtensions.Run")))
            return null;
        return DescribeReason(waiter, called.LastOrDefault("the framework")) + frames;
    }

    private string DescribeReason(Waiter waiter, string called) => (waiter.Reason, waiter.Subject) switch
    {
        (WaitReason.Lock, _) => OwnerOf(waiter) is { } owner
            ? $"waits for a lock that {NameOf(owner.Real)} holds"
            : "waits for a lock that was not released",
        (_, TypeInitializers.Initializer awaited) =>
            $"waits for the static initializer of {awaited.Type}, which {NameOf(awaited.Owner.Real)} runs",
        (_, Thread joined) => $"waits for the end of {NameOf(joined)}",
        (WaitReason.Processor, _) => "computes",
        (WaitReason.Sleep, _) => "sleeps",
        _ => $"waits in {called}",
    };

    private ProgramThread? OwnerOf(Waiter waiter)
    {
        var subject = waiter.Subject!;
        if (subject is TypeInitializers.Initializer initializer)
            return initializer.Owner;
        if (!_holders.TryGetValue(subject, out var holder))
            _holders[subject] = holder = process.Threads.Blocked.FirstOrDefault(thread => Holds(thread, subject));
        return holder;
    }

    private static bool Holds(ProgramThread thread, object target) =>
        thread.Waiter!.Carrier.Ask(() => Monitor.IsEntered(target));

    private string NameOf(Thread thread)
    {
        var name = $"thread {process.Threads.NumberOf(thread)}";
        return thread is { IsAlive: true, IsThreadPoolThread: false, Name: { } own }
            ? $"{name} ({OneLine.Of(own)})"
            : name;
    }
}
