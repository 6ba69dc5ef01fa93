using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Takes locks and holds them for some time. The model says who is first in line, and when the owner's lease ends.
/// </summary>
internal sealed class LockOperations
{
    private const string OneOwner = "a lock has one owner";
    private const string InTime = "a waiter gets its lock in time";
    private const string Loss = "the loss of a lock is reported in time";

    /// <summary>More waiters than a crowded Clerk may have requests in flight.</summary>
    private const int CrowdSize = 6;

    private static readonly TimeSpan _defaultTime = TimeSpan.FromSeconds(10);

    /// <summary>The second name lies below the first, but is another lock.</summary>
    private static readonly string[] _names = ["lock/a", "lock/a", "lock/a", "lock/a/b"];

    /// <summary>With a derived tag and a lease, these still fit the smallest limit for keys.</summary>
    private static readonly string[] _namesOnShards = ["l", "l", "l", "l/b", "{t}l", "{}l", "l{"];

    private readonly Queue[] _queues;
    private readonly Deadlines _deadlines;
    private readonly List<Claim> _claims = [];
    private readonly Dictionary<long, LeaseLife> _ended = [];

    /// <param name="store">The models of the store.</param>
    /// <param name="deadlines">Says what is late.</param>
    public LockOperations(CheckedStore store, Deadlines deadlines)
    {
        _deadlines = deadlines;
        var names = store.IsSharded ? _namesOnShards : _names;
        _queues = Array.ConvertAll(names, name =>
        {
            var stored = store.IsSharded ? RequestRules.QueueOf(name) : name;
            return new Queue(name, stored, store.OracleOf(stored));
        });
        foreach (var oracle in store.Oracles)
            oracle.LeaseEnded += OnLeaseEnded;
    }

    /// <summary>Whether a crowd of the same Clerk may wait behind a caller, who has to renew its lease.</summary>
    public bool HasCrowds { get; init; }

    public Task LockAsync(Job job)
    {
        var shortest = _deadlines.IsFaultFree ? 3 : 1;
        var time = job.Draw.OneIn(12) ? default(TimeSpan?) : job.Draw.Time(shortest, 6);
        var wait = job.Draw.Any(Timeout.InfiniteTimeSpan, default, job.Draw.Time(0, 4));
        var claim = new Claim(job, job.Draw.Any(_queues), time ?? _defaultTime);
        // Under faults, few callers get their lock before the faults end. So their crowds come with them.
        if (HasCrowds && !_deadlines.IsFaultFree && job.Draw.OneIn(2))
            CallCrowd(claim);
        return TakeAsync(claim, wait, time);
    }

    /// <summary>Deletes the key of a waiter, and leaves its lease.</summary>
    public Task DropWaiterAsync(Job job)
    {
        var queue = job.Draw.Any(_queues);
        var line = Line(queue.Oracle.Present, queue.Name).OrderBy(item => item.CreateRevision);
        return line.Skip(1).ToArray() is [_, ..] waiters
            ? job.ExecuteAsync(KvRequest.Delete(job.Draw.Any(waiters).Key))
            : Task.CompletedTask;
    }

    /// <summary>Demands that nobody stays in line who has released its lock or has given up.</summary>
    public void CheckLines()
    {
        if (!_deadlines.IsFaultFree || _claims.Count == 0)
            return;
        _claims.RemoveAll(MustHaveLeft);
        foreach (var (_, name, oracle) in _queues.Distinct())
        {
            var (line, claims) = (Line(oracle.Present, name), _claims.Count(claim => claim.Name == name));
            if (line.Count() > claims)
                oracle.Fail(InTime, $"{claims} clients want {name}, but its line is {CallText.Of(line)}");
        }
    }

    private static KvScan Below(string name) => new() { Prefix = $"{name}/" };

    private static bool IsQueued(string name, KvItem item) => item.Key == $"{name}/{item.Lease:x}";

    private static IEnumerable<KvItem> Line(StoreState state, string name) =>
        state.In(Below(name)).Where(item => IsQueued(name, item));

    private bool MustHaveLeft(Claim claim)
    {
        // A change of leader may outlast the attempt to revoke a lease.
        var mayExpire = claim.MustExpire || _deadlines.ElectedAt(claim.Oracle) > claim.Job.Began;
        return claim.EndedAt is { } end && _deadlines.IsLate(claim.Oracle, end, mayExpire ? claim.Ttl : default);
    }

    private void OnLeaseEnded(LeaseLife lease)
    {
        _ended[lease.Id] = lease;
        if (_claims.Find(claim => claim.Lease == lease) is { } owner)
            CheckOwner(owner);
    }

    private void CallCrowd(Claim first)
    {
        for (var waiter = 0; waiter < CrowdSize; waiter++)
            first.Job.Client.Run(next => JoinCrowdAsync(next, first.Queue));
    }

    /// <summary>Waits for a lock, and releases it at once.</summary>
    private Task JoinCrowdAsync(Job job, Queue queue)
    {
        var claim = new Claim(job, queue, _defaultTime) { IsInCrowd = true };
        return TakeAsync(claim, Timeout.InfiniteTimeSpan, time: null);
    }

    private async Task TakeAsync(Claim claim, TimeSpan wait, TimeSpan? time)
    {
        var job = claim.Job;
        job.Announce($"lock {claim.Name} with a lease of {Seconds.Duration(claim.Ttl)}"
            + (wait < TimeSpan.Zero ? "" : $", waiting {Seconds.Duration(wait)}"));
        _claims.Add(claim);
        if (job.Draw.OneIn(4))
            job.Cancellation.CancelAfter(job.Draw.Time(0, 1));
        try
        {
            claim.Held = wait < TimeSpan.Zero
                ? await job.Clerk.LockAsync(claim.Queue.Lock, time, job.Token)
                : await job.Clerk.TryLockAsync(claim.Queue.Lock, wait, time, job.Token);
            job.Outcome = claim.Held is null ? ": others have it" : $": token {claim.Held.Token}";
            if (claim.Held is null)
                CheckRefusal(claim, wait);
            else if (claim.Oracle.IsRetired)
                await claim.Held.DisposeAsync();
            else if (CheckGrant(claim, claim.Held.Token))
                await HoldAsync(claim, claim.Held, claim.Lease!);
        }
        catch (KvRejectedException rejected)
        {
            job.MayBeRejected = rejected.Refusal?.Reason is KvReason.StoreFull or KvReason.SessionHoldsTooMuch;
            throw;
        }
        finally
        {
            claim.EndedAt = job.Now;
        }
    }

    private void CheckRefusal(Claim claim, TimeSpan wait)
    {
        var job = claim.Job;
        job.Require(job.Elapsed >= wait, InTime, "gives up before its time");
        job.Require(
            claim.Oracle.StatesSince(claim.Position).Any(state => Line(state, claim.Name).Count() > 1), InTime,
            "gives up, although nobody else was in line");
        job.Require(!IsLate(claim, job.Began, wait), InTime, "waits too long");
    }

    /// <summary>A waiter reads all keys below its name, and some seeds have pages of one key.</summary>
    private bool IsLate(Claim claim, TimeSpan since, TimeSpan wait = default)
    {
        if (!_deadlines.IsLate(claim.Oracle, since, wait))
            return false;
        var states = claim.Oracle.StatesSince(claim.Position).ToList();
        var keys = states.Max(state => state.In(Below(claim.Name)).Count());
        var furtherPages = keys / claim.Oracle.Limits.Min(limits => limits.MaxScanItems);
        // A read that the Clerk has begun for other waiters comes first, and each compaction restarts a read.
        var reads = 1 + states.DistinctBy(state => state.Oldest).Count();
        return _deadlines.IsLate(claim.Oracle, since, wait + (_deadlines.PageTime * furtherPages * reads));
    }

    /// <summary>The token must be the revision that made the owner's key, and all earlier keys must be gone.</summary>
    private bool CheckGrant(Claim claim, long token)
    {
        var (job, name, oracle) = (claim.Job, claim.Name, claim.Oracle);
        var (created, _) = oracle.Changes(Below(name), token, token)
            .FirstOrDefault(change => change.Event.Previous is null && IsQueued(name, change.Event.Item));
        if (created is null || token <= oracle.StatesSince(claim.Position).Last().Revision)
        {
            job.Require(false, "fencing tokens grow", $"gets the token {token}, which is no new place in the line");
            return false;
        }

        claim.Lease = oracle.Leases.GetValueOrDefault(created.Item.Lease) ?? _ended[created.Item.Lease];
        job.Require(claim.Lease.Ttl == claim.Ttl, Loss, $"has a lease of {Seconds.Duration(claim.Lease.Ttl)}");
        KvItem[] ahead = [.. Line(oracle.Present, name).Where(item => item.CreateRevision < token)];
        job.Require(ahead.Length == 0, OneOwner, $"gets the token {token}, but {CallText.Of(ahead)} came first");
        var (left, freeAt) = oracle.Changes(Below(name), token).LastOrDefault(change =>
            change.Event is { IsDelete: true, Previous: { } key } && key.CreateRevision < token && IsQueued(name, key));
        var (own, _) = oracle.Changes(Below(name), token).FirstOrDefault(
            change => change.Event is { IsDelete: true, Previous: { } key } && key.Key == created.Key);
        job.Require(
            own is null || left is null || left.Revision < own.Revision, OneOwner,
            $"gets the token {token}, but its key was deleted before it was the first in line");
        var enteredAt = oracle.Changes(Below(name), token).First().At;
        job.Require(
            !IsLate(claim, left is null ? enteredAt : freeAt), InTime,
            $"gets it {Seconds.Duration(job.Now - (left is null ? enteredAt : freeAt))} after it was free");
        job.Client.Reach(
            left?.Previous is { } former && _ended.GetValueOrDefault(former.Lease) is { HasExpired: true },
            Situation.LockOutlivesItsOwner);
        CheckOwner(claim);
        return true;
    }

    /// <summary>An owner counts four fifths of its lease, so a server's clock may be a quarter too fast.</summary>
    private static void CheckOwner(Claim claim) => claim.Job.Require(
        claim is not { Held.IsHeld: true, Lease: { EndedAt: not null, IsAttacked: false } lease }
            || (lease.HasExpired && claim.Oracle.FastestPercent > 120),
        OneOwner, "still holds it, but its lease has ended");

    /// <returns>How long the owner keeps the lock.</returns>
    private TimeSpan BeginHold(Claim claim)
    {
        var job = claim.Job;
        if (claim.IsInCrowd)
            return TimeSpan.Zero;
        if (!HasCrowds || !job.Draw.OneIn(4))
            return job.Draw.Any(default, job.Draw.Time(0, 1), job.Draw.Time(0, 6));
        CallCrowd(claim);
        return claim.Ttl;
    }

    private async Task HoldAsync(Claim claim, ClerkLock held, LeaseLife lease)
    {
        var job = claim.Job;
        for (var end = job.Now + BeginHold(claim); held.IsHeld;)
        {
            var due = lease.PromisedAt!.Value + (claim.Ttl * 4 / 5);
            job.Require(job.Now < due, Loss, "still holds it, although no renewal was answered for 4/5 of its time");
            job.Require(
                lease.EndedAt is not { } ended || !_deadlines.IsLate(claim.Oracle, ended, claim.Ttl / 3), Loss,
                "still holds it, although a renewal must have found its lease gone");
            if (job.Now >= end || job.Now >= due)
                break;
            TimeSpan[] moments = [end, due, job.Now + (claim.Ttl / 6)];
            await job.WaitAsync(moments.Min() - job.Now + TimeSpan.FromMilliseconds(1));
        }

        var isLost = !held.IsHeld;
        var isOverdue = claim.Oracle.ClocksSkip || job.Now >= lease.PromisedAt + (claim.Ttl * 4 / 5);
        job.Require(
            !isLost || job.Connection.IsDisposed || lease.IsAttacked || (!_deadlines.IsFaultFree
                && (lease.EndedAt is not null || isOverdue)),
            "a lock is not lost without a reason", "has lost it");
        if (!isLost && !claim.IsInCrowd && job.Draw.OneIn(16))
        {
            claim.IsAbandoned = true;
            await AbandonAsync(job, held);
            return;
        }

        if (isLost)
            await job.WaitAsync(LeaseLife.Rounding);
        await held.DisposeAsync();
        job.Require(!held.IsHeld, OneOwner, "still holds it after the release");
        job.Require(
            held.Lost.IsCancellationRequested == isLost || job.Connection.IsDisposed && !isLost, Loss,
            isLost ? "has lost it, but Lost is not canceled" : "has released it, and Lost is canceled");
    }

    /// <summary>Gives a lock up as the finalizer of its handle does. Its lease must then expire by itself.</summary>
    private static async Task AbandonAsync(Job job, ClerkLock held)
    {
        held.Abandon();
        await job.WaitAsync(LeaseLife.Rounding);
        job.Require(
            job.Connection.IsDisposed || (!held.IsHeld && held.Lost.IsCancellationRequested), Loss,
            "has abandoned it, but Lost is not canceled");
    }

    /// <summary>The name of a lock, the name before its keys, and the model of their shard.</summary>
    private sealed record Queue(string Lock, string Name, StoreOracle Oracle);

    /// <summary>The wish of one operation for a lock.</summary>
    private sealed record Claim(Job Job, Queue Queue, TimeSpan Ttl)
    {
        public string Name => Queue.Name;

        public StoreOracle Oracle => Queue.Oracle;

        public int Position { get; } = Queue.Oracle.Position;

        public bool IsInCrowd { get; init; }

        public bool IsAbandoned { get; set; }

        /// <summary>Whether nobody revokes its lease.</summary>
        public bool MustExpire => IsAbandoned || Job.Connection.IsDisposed;

        public ClerkLock? Held { get; set; }

        public LeaseLife? Lease { get; set; }

        public TimeSpan? EndedAt { get; set; }
    }
}
