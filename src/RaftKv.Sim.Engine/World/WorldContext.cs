using System.Runtime.ExceptionServices;

namespace RaftKv.Sim.World;

/// <summary>
/// The context of a user's code that runs on no node, such as an action of <see cref="SimWorld.After"/>. Without one,
/// the exception of an asynchronous lambda would end the process.
/// </summary>
internal sealed class WorldContext : SynchronizationContext
{
    private readonly Scheduler _scheduler;

    public WorldContext(Scheduler scheduler)
    {
        _scheduler = scheduler;
        SetWaitNotificationRequired();
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        // An async void method posts its exception. The world may never run again, so this cannot wait.
        if (state is ExceptionDispatchInfo thrown)
            _scheduler.Fail(null, thrown.SourceException);
        else if (_scheduler.IsRunning)
            _scheduler.Enqueue(new Work(null, d, state, 0));
        else
            base.Post(d, state);
    }

    /// <summary>While the world stands still, a scenario may wait for real work, such as reading a file.</summary>
    public override int Wait(IntPtr[] waitHandles, bool waitAll, int millisecondsTimeout) =>
        _scheduler is { IsRunning: true, RefusesBlocking: true }
            ? BlockingWaits.Wait(_scheduler, millisecondsTimeout, time => base.Wait(waitHandles, waitAll, time))
            : base.Wait(waitHandles, waitAll, millisecondsTimeout);

    public override SynchronizationContext CreateCopy() => this;
}
