using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Lets callers wait for a lock on a calm server. They must wait quietly, get the lock in order and at once, and leave
/// nothing behind.
/// </summary>
internal sealed class LockDrill(Rig rig)
{
    private static readonly TimeSpan _ttl = TimeSpan.FromHours(1);

    private readonly LabCluster _cluster = new(rig, 1)
    {
        Configure = options => options with { KeyValue = new() { Limits = new() { MaxScanItems = 2 } } },
    };

    public async Task RunAsync()
    {
        await _cluster.StartAsync();
        await using var clerk = _cluster.NewClerk();
        await clerk.PutAsync("lock/of another name", "v");
        var line = new Queue<Task<ClerkLock?>>();
        for (var callers = 0; callers < 3; callers++)
        {
            line.Enqueue(clerk.TryLockAsync("lock", rig.Any(_ttl, Timeout.InfiniteTimeSpan), _ttl).AsTask());
            await rig.SleepAsync(Rig.Moment);
        }

        var watched = _cluster.Leader.Watches.All.Select(watch => watch.Range.First);
        rig.Equal("the number of keys that two callers watch", watched.Distinct().Count(), 2);
        var events = rig.World.Scheduler.EventCount;
        await rig.SleepAsync(Rig.Moment);
        rig.Between("the events while callers wait", rig.World.Scheduler.EventCount - events, 1, 10);
        rig.Equal("a lock that another caller holds", await clerk.TryLockAsync("lock", default, _ttl), null);
        while (line.TryDequeue(out var next))
        {
            await rig.SleepAsync(Rig.Moment);
            rig.Equal("the number of leases", _cluster.Leader.StateMachine.LeaseCount, 1 + line.Count);
            rig.Require(next.IsCompleted && !line.Any(later => later.IsCompleted), "a lock skips the next in line");
            await using var held = await next;
            // A caller that has lost its key must queue again.
            if (line.Count == 2 && rig.OneIn(2))
                await DropSecondAsync(clerk, line);
        }

        rig.Equal("the number of leases after the last caller", _cluster.Leader.StateMachine.LeaseCount, 0);
    }

    private static async Task DropSecondAsync(Clerk clerk, Queue<Task<ClerkLock?>> line)
    {
        var changes = (await clerk.ReadEventsAsync(new KvScan(), 1, default)).Changes;
        await clerk.DeleteAsync(changes.Where(change => change.Item.Lease != 0).ElementAt(1).Key);
        line.Enqueue(line.Dequeue());
    }
}
