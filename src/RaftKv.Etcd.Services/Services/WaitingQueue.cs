using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Lets the calls of the services <c>Lock</c> and <c>Election</c> wait in a <see cref="LockQueueKeys"/>.
/// </summary>
internal sealed class WaitingQueue(Store store, LeaseService leases, CallAccess access)
{
    /// <summary>The lease for a client that has none, in seconds. Nobody renews it.</summary>
    private const long OwnLeaseTtl = 60;

    private readonly SharedQueueReads _reads = new(store);

    /// <summary>The keys of a name.</summary>
    public static KvScan RangeOf(ByteString name) => new() { Prefix = PrefixOf(name) };

    /// <summary>Checks that a user may read the keys of a name.</summary>
    public static void PermitReading(Access access, ByteString name) => access.Require(KvRequest.Scan(RangeOf(name)));

    /// <summary>Checks that a user may read the keys of a name, and write its own, or all without a lease.</summary>
    public static void Permit(Access access, ByteString name, long lease)
    {
        PermitReading(access, name);
        access.Require(lease == 0 ? KvRequest.DeleteRange(RangeOf(name)) : KvRequest.Delete(KeyOf(name, lease)));
    }

    /// <summary>Creates the key of a lease, if it does not exist. A client without a lease gets one.</summary>
    /// <returns>The key as it is now, and the revision of the store.</returns>
    public async ValueTask<(Protocol.KeyValue Own, long Revision)> JoinAsync(
        ByteString name, long lease, ByteString value, Call call)
    {
        if (lease == 0)
            lease = (await leases.GrantAsync(OwnLeaseTtl, 0, call.Cancellation)).Lease.Id;
        var key = KeyOf(name, lease);
        var join = KvRequest.Transact(new KvTransaction(
            [KvCompare.Of(key, KvTarget.CreateRevision, KvRelation.Equal, 0)],
            [KvRequest.Put(key, value.Memory) with { Lease = lease }],
            [KvRequest.Scan(KvScan.Of(key))]));
        var result = await store.ExecuteAsync(await access.PermitAsync(join, call), call.Cancellation);
        var own = RangeConversion.ToKeyValue(result.Succeeded
            ? new KvItem(key, value.Memory)
            {
                CreateRevision = result.Revision,
                ModRevision = result.Revision,
                Version = 1,
                Lease = lease,
            }
            : result.Results![0].Page!.Items[0]);
        return (own, result.Revision);
    }

    /// <summary>Waits until a key is the first one.</summary>
    /// <returns>The revision of the store at that moment.</returns>
    /// <exception cref="EtcdException">The key has ended with its lease, or the permission has ended.</exception>
    public async ValueTask<long> WaitAsync(ByteString name, Protocol.KeyValue own, Call call)
    {
        var waiting = QueueOf(name, call, isPatient: true)
            .WaitAsync(new KvKey(own.Key.Span), own.CreateRevision, () => TimeSpan.MaxValue);
        var position = await store.AskAsync(waiting, call.Cancellation);
        if (call.IsEnding)
            throw call.Cancelled;
        access.RequireStill(call, user => Permit(user, name, own.Lease));
        return position.IsQueued ? position.Revision : throw Failures.LeaseNotFound();
    }

    /// <summary>
    /// Tries to delete the key of a call that has failed. After a stop, a crash or the end of a certificate, the key of
    /// a client's own lease stays, so that the next call with that lease has the same place.
    /// </summary>
    public async Task LeaveAsync(KvRequest deletion, long askedLease, Call call)
    {
        var end = call.Cancelled;
        var mayReturn = end.Status == GrpcStatus.Unavailable && (store.IsStopping || end.IsDistrust);
        if (askedLease != 0 && mayReturn)
            return;
        try
        {
            await store.ExecuteAsync(deletion, CancellationToken.None);
        }
        catch (EtcdException)
        {
            // As in etcd, the client learns why its wait has failed. The key ends with its lease.
        }
    }

    /// <summary>Reads the key that was created first.</summary>
    /// <returns>The key, if there is one, and the revision of the store.</returns>
    public async ValueTask<(KvItem? First, long Revision)> FirstAsync(ByteString name, Call call, bool isPatient)
    {
        var reading = QueueOf(name, call, isPatient).ReadAsync();
        var position = await store.AskAsync(reading, call.Cancellation);
        return (position.First, position.Revision);
    }

    /// <summary>Reports the changes of one key of a name, or of all, until a compaction has removed some.</summary>
    public async IAsyncEnumerable<ObservedKey> ChangesAsync(ByteString name, KvKey? key, long from, Call call)
    {
        var range = key is null ? RangeOf(name) : KvScan.Of(key);
        while (await ReadAsync() is { } changes)
        {
            foreach (var change in changes)
                yield return change;
        }

        async Task<ObservedKey[]?> ReadAsync()
        {
            from = await WaitForEventsAsync(range, from, call);
            if (await store.Reads.ReadEventsAsync(range, from, call) is not { } events)
                return null;
            from = events.Revision + 1;
            return [.. events.Changes.Select(change => ObservedKey.Of(change, store.Limits))];
        }
    }

    private static KvKey PrefixOf(ByteString name) =>
        RangeConversion.ToKey(ByteString.CopyFrom([.. name.Span, (byte)'/']));

    private static KvKey NameOf(ByteString name) => new(PrefixOf(name).Span[..^1]);

    private static KvKey KeyOf(ByteString name, long lease) => LockQueueKeys.KeyOf(NameOf(name), lease);

    /// <summary>
    /// Waits on this member's state, so an idle wait costs nothing. While that state is outdated, the call polls the
    /// leader, because ending it would delete its key.
    /// </summary>
    private async Task WaitForChangeAsync(KvKey[] keys, long revision, Call call)
    {
        if (!store.Mover.Serves || store.Replica.State.IsRestoring)
        {
            await Task.Delay(store.Replica.Raft.Options.ElectionTimeout, store.Platform.Time, call.Cancellation);
            return;
        }

        var changed = new Signal();
        using var onBehind = store.Mover.FellBehind.Register(changed.Set);
        var waits = await store.ReadStateAsync(Subscribe, call, store.Turns.Watches);
        try
        {
            await changed.WaitAsync(call.Cancellation);
        }
        finally
        {
            Array.ForEach(waits, store.Watches.Cancel);
        }

        WaitingWatches.Waiting[] Subscribe()
        {
            var entries = keys.Select(store.StateMachine.State.Store.Find);
            if (entries.Any(entry => entry is null || entry.ModRevision > revision))
                changed.Set();
            var next = store.Revision + 1;
            return [.. keys.Select(key => store.Watches.Subscribe(KvScan.Of(key), next, _ => changed.Set()))];
        }
    }

    /// <summary>
    /// Waits on this member's state until a range may have changes from a revision on. A long poll of the Clerk would
    /// keep a dozen tasks for each observer, which every collection has to move.
    /// </summary>
    /// <returns>The revision from which on to read. Earlier ones have nothing in the range.</returns>
    private async ValueTask<long> WaitForEventsAsync(KvScan range, long from, Call call)
    {
        await store.NextSliceAsync(store.Turns.Watches, call);
        if (from <= store.Revision)
            return from;
        var changed = new Signal();
        var waiting = store.Watches.Subscribe(range, from, _ => changed.Set());
        try
        {
            await changed.WaitAsync(call.Cancellation);
            return waiting.Revision;
        }
        finally
        {
            store.Watches.Cancel(waiting);
        }
    }

    /// <param name="name">The name of the lock.</param>
    /// <param name="call">The call.</param>
    /// <param name="isPatient">Whether the call goes on without a leader, unless its client requires one.</param>
    private LockQueueKeys QueueOf(ByteString name, Call call, bool isPatient = false)
    {
        return new LockQueueKeys(NameOf(name), ReadAsync)
        {
            CountsEveryKey = true,
            ReadShared = isPatient ? ticket => _reads.ReadAsync(NameOf(name), ticket, call) : null,
            WaitForChange = (keys, revision) => WaitForChangeAsync(keys, revision, call),
        };

        async ValueTask<KvResult> ReadAsync(KvRequest request)
        {
            while (true)
            {
                try
                {
                    return await store.ReadForWaiterAsync(request, call.Cancellation);
                }
                catch (ClerkUnavailableException) when (isPatient && store.KeepsWaiting(call))
                {
                    // The Clerk has tried for its whole time-out, with pauses.
                }
            }
        }
    }
}
