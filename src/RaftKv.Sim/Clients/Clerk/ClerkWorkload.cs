using System.Globalization;
using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>
/// One user of the store. It waits, sends an operation through its Clerk, and now and then cancels it. Every written
/// value is unique, so that a read identifies the write that it saw. Swaps and transactions expect the value that the
/// user saw last.
/// </summary>
internal sealed class ClerkWorkload(
    SeedConfiguration configuration, SimWorld world, Clerk clerk, SimCluster cluster, TimeProvider time,
    StaleReads staleReads, int client)
{
    private const int LongValueBytes = 1200;

    private readonly string[] _names = [.. Enumerable.Range(0, configuration.Workload.Keys).Select(key => $"k{key}")];
    private readonly ReadOnlyMemory<byte>?[] _seen = new ReadOnlyMemory<byte>?[configuration.Workload.Keys];
    private readonly RevisionWorkload _revisions = new(configuration, clerk, cluster);
    private readonly LockWorkload _locks = new(configuration, clerk, time, client);
    private int _lastValue;

    /// <summary>The choices of the current operation.</summary>
    private IDecisions _choose = world.Decisions.Stream(Concern.Workload, client);

    /// <summary>The number of operations begun.</summary>
    public int Operations { get; private set; }

    /// <summary>True if the user has finished its last operation.</summary>
    public bool IsDone { get; private set; }

    /// <summary>
    /// Runs the planned operations, or random ones until the duration of the configuration has passed.
    /// </summary>
    public async Task RunAsync()
    {
        var began = world.Now;
        if (world.Decisions.Incidents.PlanOf(Concern.Workload, client) is { } plan)
        {
            foreach (var planned in plan)
            {
                world.Decisions.Incidents.Announce(planned);
                var wait = new TimeSpan(planned.AtTicks) - (world.Now - began);
                if (wait > TimeSpan.Zero)
                    await WaitAsync(wait);
                await AskAsync(planned.Incident);
            }
        }
        else
        {
            var think = _choose;
            for (var number = 1; world.Now - began < configuration.Faults.Duration; number++)
            {
                var wait = think.Exponential("think", configuration.Workload.ThinkTime);
                var next = new PlannedIncident(new(Concern.Workload, client, number), (world.Now + wait).Ticks);
                world.Decisions.Incidents.Announce(next);
                await WaitAsync(wait);
                await AskAsync(next.Incident);
            }
        }

        IsDone = true;
    }

    /// <summary>
    /// Waits in true time. Otherwise, a skip of the clocks would end the wait, and a plan could not repeat the run.
    /// </summary>
    private Task WaitAsync(TimeSpan duration)
    {
        var end = new TaskCompletionSource();
        world.After(duration, end.SetResult);
        return end.Task;
    }

    private async Task AskAsync(Incident operation)
    {
        world.Decisions.Incidents.TryBegin(operation, world.Scheduler.NowTicks);
        _choose = world.Decisions.Stream(operation);
        var patience = _choose.Choose("patience", 8) == 7
            ? _choose.Between("patience", TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(1))
            : TimeSpan.FromSeconds(60);
        using var cancellation = new CancellationTokenSource(patience, time);
        Operations++;
        try
        {
            world.Trace.Incident = operation;
            var answer = AskAsync(cancellation.Token);
            world.Trace.Incident = null;
            await answer;
        }
        catch (Exception failure) when (failure is ClerkException or OperationCanceledException)
        {
            // The observer has recorded the outcome.
        }
    }

    private async Task AskAsync(CancellationToken cancellationToken)
    {
        var mix = configuration.Workload.Mix;
        var key = _choose.Choose("key", configuration.Workload.Keys);
        var kind = _choose.Choose("operation", 100);
        if ((kind -= mix.Past) < 0)
            await _revisions.AskAsync(_choose, cancellationToken);
        else if ((kind -= mix.Locks) < 0)
            await _locks.AskAsync(_choose, cancellationToken);
        else if ((kind -= mix.Gets) < 0)
            _seen[key] = await ReadAsync(key, cancellationToken);
        else if ((kind -= mix.Appends) < 0)
            await clerk.AppendAsync(Name(key), NextValue(), cancellationToken);
        else if ((kind -= mix.Deletes) < 0)
            await clerk.DeleteAsync(Name(key), cancellationToken);
        else if ((kind -= mix.Swaps) < 0)
            await SwapAsync(key, cancellationToken);
        else if ((kind -= mix.Scans) < 0)
            await ScanAsync(key, cancellationToken);
        else if (kind - mix.Transactions < 0)
            await clerk.TransactAsync(Transaction(key), cancellationToken);
        else
            await clerk.PutAsync(Name(key), NextValue(PutWidth()), cancellationToken);
    }

    private async Task<ReadOnlyMemory<byte>?> ReadAsync(int key, CancellationToken cancellationToken)
    {
        var reads = new ReadWorkload(configuration, _choose, clerk, time, cluster, staleReads);
        return (await reads.ReadAsync(Name(key), cancellationToken)).Value;
    }

    private async Task SwapAsync(int key, CancellationToken cancellationToken)
    {
        var value = NextValue();
        var swap = await clerk.CompareAndSwapAsync(Name(key), _seen[key], value, cancellationToken);
        _seen[key] = swap.Swapped ? value : swap.Present;
    }

    private async Task ScanAsync(int key, CancellationToken cancellationToken)
    {
        var range = new KvScan { Prefix = "k", From = Name(key), Limit = _choose.Choose("scan limit", 4) };
        if (_choose.Choose("scan end", 2) == 1)
            range = range with { To = Name(configuration.Workload.Keys - 1) };
        var page = await clerk.ScanAsync(range, cancellationToken);
        if (page.Next is { } next)
            await clerk.ScanAsync(range with { From = next }, cancellationToken);
    }

    private KvTransaction Transaction(int key)
    {
        var other = _choose.Choose("other key", configuration.Workload.Keys);
        KvCompare[] conditions = _choose.Choose("conditions", 3) switch
        {
            0 => [new KvCompare(Name(key), _seen[key]), new KvCompare(Name(other), _seen[other])],
            1 => [new KvCompare(Name(other), _seen[other]), new KvCompare(Name(key), _seen[key])],
            _ => [new KvCompare(Name(key), _seen[key])],
        };
        return new KvTransaction(
            conditions,
            [KvRequest.Put(Name(key), NextValue()), KvRequest.Append(Name(other), NextValue()),
                KvRequest.Get(Name(key))],
            _choose.Choose("else", 3) switch
            {
                0 => [KvRequest.Get(Name(key)), KvRequest.Get(Name(other))],
                1 => [KvRequest.Delete(Name(other)), KvRequest.Get(Name(key))],
                _ => [],
            });
    }

    private string Name(int key) => _names[key];

    private ReadOnlyMemory<byte> NextValue(int width = 0) =>
        Encoding.UTF8.GetBytes(
            string.Create(CultureInfo.InvariantCulture, $"{client}.{++_lastValue}").PadRight(width) + " ");

    /// <summary>
    /// Some values fill several disk sectors, because a power loss can lose some of them and keep others.
    /// </summary>
    private int PutWidth() =>
        configuration.Workload.LongValuePercent is > 0 and var percent && _choose.Choose("long", 100) < percent
            ? LongValueBytes : 0;
}
