using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Ends what the other clients have left when the faults are over: locks, leases and watches.</summary>
internal sealed class Closing(EtcdClient client, ScenarioRun run)
{
    private readonly Notes _notes = client.Notes;

    /// <summary>The time in which a leader ends a lease that is due.</summary>
    private readonly TimeSpan _lateness = TimeSpan.FromSeconds(Math.Max(1, client.ElectionTimeout.TotalSeconds));

    private bool AreCallsGoingOn => _notes.Running(Activity.Caller) + _notes.Running(Activity.Renewals)
        + _notes.Running(Activity.Lock) + _notes.Running(Activity.Snapshot) > 0 || _notes.Members.HasAbandonedCalls;

    public async Task RunAsync()
    {
        await client.WaitAsync(_notes.Configuration.Faults.Duration + TimeSpan.FromMilliseconds(1));
        await client.UntilAsync(() => _notes.HaveFaultsEnded);
        while (AreCallsGoingOn)
        {
            await client.WaitAsync(client.ElectionTimeout / 4);
            foreach (var name in _notes.Running(Activity.Lock) > 0 ? LockOperations.Names : [])
                await AdvanceAsync(Line.Named(name));
        }

        await EndLeasesAsync();
        var space = new SpaceOperations(client, client.RepeatAsync);
        await space.FillAsync(run);
        _notes.FinalRevision = (await client.InsistAsync(KeyRequests.Put("last", "1"))).Response?.Header.Revision ?? 1;
        await client.UntilAsync(() => _notes.Running(Activity.Watch) == 0);
        await space.AwaitCompactionAsync(run);
    }

    /// <summary>
    /// Ends the leases that are granted after the others have ended, until a condition holds. A member's request may
    /// reach the leader after its call was given up, and the lease of a lock lives for a minute.
    /// </summary>
    public async Task EndLateLeasesAsync(Func<bool> isOver)
    {
        await client.WaitAsync(client.ElectionTimeout * 8);
        while (!isOver())
        {
            await EndLeasesAsync();
            await client.WaitAsync(client.ElectionTimeout * 8);
        }
    }

    /// <summary>Removes the first key of a line, but only after its caller has got its answer.</summary>
    private async Task AdvanceAsync(Line line)
    {
        if ((await client.InsistAsync(line.Range)).Response is not RangeResponse { Kvs.Count: > 0 } keys)
            return;
        var first = keys.Kvs.MinBy(pair => pair.CreateRevision)!;
        var waiting = _notes.Calls.Find(
            call => !call.HasEnded && Line.Of(call.Request) is { } asked && asked.KeyOf(asked.Lease) == first.Key);
        await client.UntilAsync(() => waiting?.HasEnded != false);
        await client.InsistAsync(new UnlockRequest { Key = first.Key });
    }

    private async Task EndLeasesAsync()
    {
        var ask = new LeaseLeasesRequest();
        while ((await client.InsistAsync(ask)).Response is LeaseLeasesResponse { Leases.Count: > 0 } list)
        {
            var ends = list.Leases.Select(lease => EndAsync(lease.ID)).ToList();
            foreach (var end in ends)
                await end;
        }
    }

    /// <summary>Revokes a lease, or waits for its end. An election may delay that end.</summary>
    private async Task EndAsync(long id)
    {
        var ask = new LeaseTimeToLiveRequest { ID = id };
        if (_notes.Settings.AwaitsExpiry
            && (await client.InsistAsync(ask)).Response is LeaseTimeToLiveResponse { TTL: >= 0 and < 5 } before)
        {
            // The seconds are rounded down.
            var wait = TimeSpan.FromSeconds(Math.Min(before.TTL + 1, before.GrantedTTL)) + _lateness;
            await client.WaitAsync(wait);
            var call = await client.InsistAsync(ask);
            if (call.Response is not LeaseTimeToLiveResponse { TTL: >= 0 } after)
                return;
            if (after.Header.RaftTerm == before.Header.RaftTerm)
            {
                run.Fail(EtcdProperties.Expiry, $"{call} finds the lease {Seconds.Duration(wait)} after it had "
                    + $"{before.TTL} s left, although there was no fault, no election and no renewal");
            }
        }

        await client.InsistAsync(new LeaseRevokeRequest { ID = id });
    }
}
