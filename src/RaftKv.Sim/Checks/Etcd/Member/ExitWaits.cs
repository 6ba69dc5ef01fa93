using RaftKv.Etcd;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Scheduling;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Requires a reason for each call that waits at the exit, when the member has done all that it can in an instant. A
/// timer looks at the waiters regularly, so a lost wake-up only makes a call slow.
/// </summary>
internal sealed class ExitWaits(
    TimeProvider time, ExitRoom room, EtcdLimits limits, List<OpenCall> calls, Action<string, string> fail)
{
    public const string Property = "a slow client delays only its own calls";

    private static readonly MemoryUse[] _uses = [MemoryUse.Answers, MemoryUse.Events];

    private readonly List<ClientConnection> _connections = [];

    // Other uses free their memory without telling the exit. So they explain a wait until no call waits any more.
    private bool _hadOtherUses;

    public void CallbackEnded()
    {
        var reserved = 0L;
        foreach (var call in calls)
        {
            reserved += call.Served.Reserved?.Bytes ?? 0;
            if (!_connections.Contains(call.Served.Connection))
                _connections.Add(call.Served.Connection);
        }

        _hadOtherUses |= !room.IsLeftToCalls(reserved);
    }

    public void InstantEnded()
    {
        var hasWaiters = false;
        foreach (var connection in _connections)
        {
            foreach (var use in _uses)
            {
                var share = connection.ShareOf(use);
                CheckCounts(share);
                hasWaiters |= share.Waiters.Count > 0;
                if (share.Waiters.TryPeek(out var first) && !first.IsGone)
                    CheckWaiters(share, first);
            }
        }

        _hadOtherUses &= hasWaiters;
        foreach (var call in calls)
        {
            if (call is { Served.Reserved.IsHeld: true, RespondedIn: < 0 }
                && call.Exchange.Request is LockRequest or CampaignRequest)
                fail(Property, $"holds a share for {call}, which waits for its turn");
        }
    }

    private static bool IsShort(Exchange call) => call.Request
        is PutRequest { PrevKv: false } or LeaseKeepAliveRequest or LeaseGrantRequest or StatusRequest;

    private void CheckCounts(ConnectionShare share)
    {
        var actual = (Holders: 0, Weight: 0L);
        foreach (var call in calls)
        {
            if (call.Served.Reserved is not { IsHeld: true } held || held.Share != share)
                continue;
            actual.Holders++;
            actual.Weight += held.Weight;
        }

        var counted = (share.Holders, share.Weight);
        if (counted != actual)
            fail(Property, $"counts {counted} as the calls and the weight of a connection, but has {actual}");
    }

    private void CheckWaiters(ConnectionShare share, ExitWaiter first)
    {
        foreach (var waiter in share.Waiters.Where(waiter => !waiter.IsGone))
        {
            var isShortEvent =
                waiter.Reservation.Use == MemoryUse.Events && waiter.Size.Most <= limits.SmallAnswerBytes;
            if (CallOf(waiter.Reservation) is { } call && (isShortEvent || IsShort(call.Exchange)))
                fail(Property, $"lets {call} wait for room, although its answer is short");
        }

        var use = first.Reservation.Use;
        var holders = calls.Select(call => call.Served.Reserved).OfType<Reservation>()
            .Where(held => held.IsHeld && held.Use == use).ToList();
        var used = room.BallastOf(use) + holders.Sum(held => held.Bytes - held.LongBytes);
        var own = holders.FindAll(held => held.Share == share);
        var hasRoom = own.Count == 0
            ? used < room.LimitOf(use)
            : used < room.LimitOf(use) / 2 && own.Sum(held => held.Bytes) < room.ShareOf(use);
        // Only a few answers of an unknown size are built at a time.
        var waitsForUnknown = first.Size.IsUnknown && holders.Exists(held => held.IsUnknown);
        if (hasRoom && !waitsForUnknown && !_hadOtherUses)
            fail(Property, $"lets {CallOf(first.Reservation)} wait, with only {used} bytes of {use} in use");
        else if (!hasRoom && own.Count == 0 && use == MemoryUse.Events && IsLongAgo(share.AdmittedAt))
            RequireNoStalledWatch(holders, first);
    }

    private void RequireNoStalledWatch(List<Reservation> holders, ExitWaiter waiter)
    {
        var stalled = holders.Find(held =>
            held is { TookAt: { } tookAt, Call.IsEnding: false } && IsLongAgo(tookAt) && IsLongAgo(held.Share.TookAt));
        if (stalled is not null)
            fail(Property, $"keeps {CallOf(stalled)}, which reads nothing, while {CallOf(waiter.Reservation)} waits");
    }

    private bool IsLongAgo(long timestamp) => time.GetElapsedTime(timestamp) > limits.RequestTimeout / 2;

    private OpenCall? CallOf(Reservation reservation) => calls.Find(call => call.Served == reservation.Call);
}
