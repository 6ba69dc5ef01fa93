using RaftKv.Etcd.Exit;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Compares the reservations of a member before and after each callback. The exit may admit a call only within the
/// limits, and may end one only if its client has stopped reading.
/// </summary>
internal sealed class ExitLimits(
    KvServer server, ExitRoom room, TimeSpan requestTimeout, List<OpenCall> calls, Action<string, string> fail)
{
    public const string Shares = "unsent responses keep to their shares";
    public const string Stalls = "only a client that does not read loses its call";

    private const int CallsPerShare = 4;

    /// <summary>The part of a call's time-out for which a client may always pause.</summary>
    private const int PausesPerTimeout = 10;

    private readonly List<Held> _before = [];
    private long _stalledClients;

    /// <param name="callback">The number of the world's event.</param>
    public void CallbackEnded(long callback)
    {
        var stalledClients = server.Node.Rpc.RefusalCounts[RefusalCause.StalledClient];
        if (stalledClients > _stalledClients && _before.Count(WasStalled) < stalledClients - _stalledClients)
            fail(Stalls, "ends a call as stalled whose client has just taken a response");
        _stalledClients = stalledClients;

        // A response that is built already needs its memory, with room or without.
        foreach (var call in calls)
        {
            if (call.Served.Reserved is { Bytes: > 0, IsMeasured: false } reservation && call.RespondedIn != callback
                && !WasHeld(reservation))
                CheckAdmission(call, reservation);
        }

        _before.Clear();
        foreach (var call in calls)
        {
            if (call.Served.Reserved is { IsHeld: true } reservation)
                _before.Add(new Held(reservation, reservation.Bytes, reservation.TookAt));
        }
    }

    private bool WasHeld(Reservation reservation) => _before.Exists(held => held.Reservation == reservation);

    private bool WasStalled(Held held) => held is { Reservation.Call.IsEnding: true, TookAt: { } tookAt }
        && server.Node.Time.GetElapsedTime(tookAt) >= requestTimeout / PausesPerTimeout;

    /// <summary>The reservations that have not changed during the callback were there at the admission.</summary>
    private void CheckAdmission(OpenCall call, Reservation admitted)
    {
        var use = admitted.Use;
        var others = _before.Where(held => held.IsUnchanged && held.Reservation.Use == use)
            .Select(held => held.Reservation).ToList();
        var used = room.BallastOf(use) + others.Sum(other => other.Bytes - other.LongBytes);
        var own = others.FindAll(other => other.Call.Connection == call.Served.Connection);
        var limit = own.Count == 0 ? room.LimitOf(use) : room.LimitOf(use) / 2;
        var share = room.ShareOf(use);
        if (used >= limit)
            fail(Shares, $"admits {call} beside {own.Count} of its connection, with {used} of {limit} bytes in use");
        else if (own.Count > 0 && own.Sum(other => Math.Min(other.Bytes, share / CallsPerShare)) >= share)
            fail(Shares, $"admits {call}, but {own.Count} calls fill its connection's share of {share} bytes");
    }

    /// <summary>A reservation at the end of the last callback.</summary>
    private readonly record struct Held(Reservation Reservation, long Bytes, long? TookAt)
    {
        public bool IsUnchanged => Reservation.IsHeld && Reservation.Bytes == Bytes && Reservation.TookAt == TookAt;
    }
}
