using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>The model gives the same answer as the cluster.</summary>
/// <param name="rules">The model.</param>
/// <param name="call">The call.</param>
/// <param name="request">The request. A grant has the id that the server chose.</param>
/// <param name="answer">The cluster's answer.</param>
/// <param name="untilTicks">When the answer arrived.</param>
internal sealed class AnswerFact(StoreRules rules, Exchange call, Timed request, Answer answer, long untilTicks)
    : Fact(call, request.Ticks, untilTicks)
{
    private readonly long _header = answer.Response?.Header.Revision ?? 0;

    /// <summary>Whether the member answers from its own state, which may be old.</summary>
    private readonly bool _isLocal = request.Message switch
    {
        RangeRequest range => range.Serializable,
        TxnRequest txn => txn.Success.Concat(txn.Failure).All(part => part.RequestRange is { Serializable: true }),
        AuthenticateRequest => true,
        _ => false,
    };

    /// <summary>Whether a renewal of the lease overlaps the call. The answer may be from before it.</summary>
    public bool OverlapsRenewal { get; init; }

    public override long Revision => _isLocal ? 0 : _header;

    public override bool NeedsCompaction => answer.Error == EtcdError.Compacted;

    public override long Renews => answer.Response switch
    {
        LeaseGrantResponse granted => granted.ID,
        LeaseKeepAliveResponse { TTL: > 0 } renewed => renewed.ID,
        _ => 0,
    };

    /// <summary>Changes of different leases commute, so a list asks for one at a time, not for every subset.</summary>
    public override IEnumerable<long> Leases(KeySpace keys) => answer.Response is LeaseLeasesResponse list
        ? list.Leases.Select(lease => lease.ID).Where(id => !keys.Leases.ContainsKey(id))
            .Concat(keys.Leases.Keys.Except(list.Leases.Select(lease => lease.ID))).Take(1)
        : request.Message.Leases;

    public override EtcdState? Apply(Instant instant)
    {
        if (_isLocal)
            return _header <= instant.Revision && Candidates(instant).Any(IsShownBy) ? instant.State : null;
        var step = rules.Step(instant.State, request.Message);
        return step.Answer.Matches(answer) && !EndsEarly(instant) ? step.State : null;
    }

    public override string Contradiction(Instant instant)
    {
        var state = (_isLocal ? Candidates(instant).FirstOrDefault() : null) ?? instant.State;
        var expected = rules.Step(state, request.Message).Answer;
        var said = $"{(request.Ticks == Call.CalledTicks ? "" : $"then {CallText.Of(request.Message)}, ")}"
            + $"is answered {CallText.Of(answer)}, but ";
        if (expected.Matches(answer))
        {
            return said + (EndsEarly(instant)
                ? "the lease has more time left"
                : $"a watch of all keys has reported other changes for revision {_header}");
        }

        return said + (answer.Response is { } actual && expected.Response is { } wanted
            && wanted.Header.Revision == _header && CallText.Difference(actual, wanted) is { } difference
                ? difference
                : $"at revision {state.Keys.Revision} etcd answers {CallText.Of(expected)}");
    }

    /// <summary>A login checks the password some time before it answers, so its header tells nothing.</summary>
    private IEnumerable<EtcdState> Candidates(Instant instant) => _header == 0 || request.Message is AuthenticateRequest
        ? instant.Since(0)
        : instant.Since(_header).Where(state => state.Keys.Revision == _header);

    private bool IsShownBy(EtcdState state)
    {
        var expected = rules.Step(state, request.Message).Answer;
        if (expected.Response is AuthenticateResponse login)
            login.Header.Revision = _header;
        return expected.Matches(answer);
    }

    /// <summary>Whether the answer says that a lease ends before its time. Seconds are rounded down.</summary>
    private bool EndsEarly(Instant instant) => answer.Response is LeaseTimeToLiveResponse { TTL: >= 0 } lease
        && !OverlapsRenewal
        && UntilTicks + rules.ShortestTicks(lease.TTL + 2) - rules.ShortestTicks(1) < instant.LeaseEnds[lease.ID];
}
