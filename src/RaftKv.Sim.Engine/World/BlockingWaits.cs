using System.Diagnostics;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030 // This class watches real waits.
/// <summary>Fails a run whose code blocks the world's only thread, so that nothing can end its wait.</summary>
internal static class BlockingWaits
{
    /// <summary>A real thread gets this long to end a wait, such as another seed with the same logger.</summary>
    private const int PatienceMilliseconds = 2000;

    /// <summary>Does what <see cref="SynchronizationContext.Wait"/> does, unless the wait would never end.</summary>
    /// <param name="scheduler">The scheduler of the run.</param>
    /// <param name="milliseconds">The timeout of the wait.</param>
    /// <param name="wait">Really waits, with a timeout.</param>
    public static int Wait(Scheduler scheduler, int milliseconds, Func<int, int> wait)
    {
        var callers = new StackTrace().GetFrames().Select(frame => frame.GetMethod())
            .TakeWhile(method => method?.DeclaringType != typeof(Scheduler)).ToArray();
        if (Array.Exists(callers, method => method?.DeclaringType == typeof(Task)
                && method.Name.Contains(nameof(Task.Wait), StringComparison.Ordinal)))
            throw Fail(scheduler, "Wait, Result and GetResult block the only thread of the simulation, so the task "
                + "never ends. Use await.");
        var endsByItself = milliseconds is >= 0 and <= PatienceMilliseconds
            || Array.Exists(
                callers, method => method?.DeclaringType == typeof(Lock) || method?.DeclaringType == typeof(GC));
        if (endsByItself)
            return wait(milliseconds);
        return wait(PatienceMilliseconds) is not WaitHandle.WaitTimeout and var result ? result : throw Fail(
            scheduler, "A blocking wait, such as SemaphoreSlim.Wait, stops the only thread of the simulation, so "
            + "nothing can end it. Await its asynchronous form, such as WaitAsync.");
    }

    /// <summary>The run fails even if the code catches the exception.</summary>
    private static InvalidOperationException Fail(Scheduler scheduler, string text)
    {
        var problem = new InvalidOperationException(text);
        scheduler.Fail(scheduler.Current, problem);
        return problem;
    }
}
#pragma warning restore RS0030
