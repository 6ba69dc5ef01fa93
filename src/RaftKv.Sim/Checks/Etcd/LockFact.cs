using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// A call of Lock or Campaign that succeeds has the first key of the line. One that fails has lost its lease or its
/// key. The writes of such a call are <see cref="Possibility"/>s, because its client does not see when they happen.
/// </summary>
internal sealed class LockFact(Exchange call, Line line) : Fact(call, call.CalledTicks, call.EndedTicks)
{
    private readonly long _lease = line.LeaseOf(call);

    public override string Property => EtcdProperties.OneOwner;

    public override IEnumerable<long> Leases(KeySpace keys) => _lease == 0 ? [] : [_lease];

    public override EtcdState? Apply(Instant instant) =>
        (Problem(instant.Keys) ?? LostPermission(instant)) is null ? instant.State : null;

    public override string Contradiction(Instant instant) =>
        $"is answered {CallText.Of(new Answer(Call.Response, Call.Error))}, but at revision {instant.Revision} "
        + (Problem(instant.Keys) ?? LostPermission(instant));

    /// <summary>
    /// A call that has waited must have its permission when it gets the lock, or later. A member that lags learns of
    /// the lock from the leader, but knows only its own users.
    /// </summary>
    private string? LostPermission(Instant instant)
    {
        if (Call.Response is not { } response)
            return null;
        var caller = Call.Login is { } login ? new Caller(login.User) : null;
        var isPermitted = instant.Since(Math.Min(response.Header.Revision, Call.AppliedRevision))
            .Any(state => Permissions.Refusal(state, caller, line.Range) is null);
        return isPermitted ? null : "its user has lost the permission";
    }

    private string? Problem(KeySpace keys)
    {
        var key = line.KeyOf(_lease);
        if (Call.Response is not { } response)
        {
            var text = Call.Error!.Text;
            var isLoss = text == EtcdError.LeaseNotFound.Text || text == EtcdError.NotElected.Text
                || text.Contains("session is expired", StringComparison.Ordinal);
            return !isLoss ? "that is no reason to leave the line"
                : !keys.Leases.ContainsKey(_lease) || keys.EventsAt(keys.Revision).Any(
                    change => change.Type == Event.Types.EventType.Delete && change.Kv.Key == key) ? null
                : "its lease and its key exist";
        }

        var first = line.First(keys);
        if (_lease == 0 || first?.Key != key)
            return first is null ? "nobody is in the line" : $"{CallText.Of(first)} is first in line";
        var header = response.Header;
        if (header.Revision < first.CreateRevision || header.Revision > keys.Revision)
            return $"the revision of the header is not between {first.CreateRevision} and that";
        IMessage expected = response is LockResponse ? new LockResponse { Header = header, Key = key }
            : new CampaignResponse
            {
                Header = header,
                Leader = new LeaderKey { Name = line.Name, Key = key, Rev = first.CreateRevision, Lease = _lease },
            };
        return CallText.Difference(response, expected)
            ?? (response is LockResponse || HadValue(keys, first) ? null : "its key has never had its value");
    }

    private bool HadValue(KeySpace keys, RaftKv.Etcd.Protocol.KeyValue? pair)
    {
        while (pair is not null && pair.Value != line.Value)
        {
            var hasPast = pair.Version > 1 && pair.ModRevision > keys.FirstRevision;
            pair = hasPast ? keys.Get(pair.Key, pair.ModRevision - 1) : null;
        }

        return pair is not null;
    }
}
