using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Checks when a member sends the renewals of its clients: at once after a quiet period, and otherwise together, after
/// at most one window. The oracle judges their answers.
/// </summary>
internal sealed class RenewalCheck(KvServer server, EtcdSettings settings, Action<string, string> fail)
{
    public const string Property = "renewals share an entry, and wait at most one window";

    private readonly TimeProvider _time = server.Node.Time;
    private readonly TimeSpan _window = settings.Limits.RenewalWindow;

    // A renewal that is denied or cancelled stays here, because the member may have begun a window for it.
    private readonly List<Renewal> _unsent = [];
    private long? _sentAt;
    private long? _sentForRootAt;
    private long? _failedAt;

    public void Asked(OpenCall call, long lease)
    {
        var isQuiet = _unsent.Count == 0 && (_sentAt is not { } sentAt || _time.GetElapsedTime(sentAt) >= _window);
        // Other users first wait for the check of their permissions.
        var isUnrestricted = settings.Mix.Users == 0 || call.Exchange.Login == Login.Root;
        TimeSpan? mostWait = !isUnrestricted ? null : isQuiet ? TimeSpan.Zero : _window + LeaseLife.Rounding;
        _unsent.Add(new Renewal(call, lease, _time.GetTimestamp(), mostWait));
    }

    /// <summary>Call this when the member's Clerk begins a renewal of one or more leases.</summary>
    public void Sent(KvRequest request)
    {
        foreach (var lease in request.Leases)
        {
            var renewals = _unsent.FindAll(renewal => renewal.Lease == lease);
            if ((renewals.Find(renewal => renewal.IsOwed) ?? renewals.FirstOrDefault()) is { } sent)
                _unsent.Remove(sent);
        }

        var now = _time.GetTimestamp();
        if (now == _failedAt)
            return;
        if (_sentAt is { } sentAt && sentAt != now && _time.GetElapsedTime(sentAt) < _window - LeaseLife.Rounding)
            fail(Property, $"sends {request} {Seconds.Duration(_time.GetElapsedTime(sentAt))} after the last renewal");
        _sentAt = now;

        // Users with other permissions, and members of older releases, need entries of their own.
        if (request.Forbidden is { Count: > 0 }
            || server.StateMachine.State.Format.Protocol < ProtocolVersions.WithSharedRenewals)
            return;
        if (_sentForRootAt == now)
            fail(Property, $"sends {request} beside another renewal, and not in the same entry");
        _sentForRootAt = now;
    }

    /// <summary>The renewals of an entry that is refused may then go alone, at once.</summary>
    public void SharedOneFailed() => _failedAt = _time.GetTimestamp();

    public void InstantEnded()
    {
        foreach (var renewal in _unsent)
        {
            if (renewal.IsOwed && _time.GetElapsedTime(renewal.At) is var waited && waited >= renewal.MostWait)
                fail(Property, $"has not sent the renewal of {renewal.Call} after {Seconds.Duration(waited)}");
        }
    }

    /// <summary>A request to renew a lease, which the member has read.</summary>
    /// <param name="Call">The stream.</param>
    /// <param name="Lease">The lease.</param>
    /// <param name="At">When the member has read it.</param>
    /// <param name="MostWait">How long it may wait; null: there is no limit.</param>
    private sealed record Renewal(OpenCall Call, long Lease, long At, TimeSpan? MostWait)
    {
        public bool IsOwed =>
            MostWait is not null && Call.Served is { IsEnding: false, Cancellation.IsCancellationRequested: false };
    }
}
