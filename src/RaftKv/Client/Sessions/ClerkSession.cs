using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>
/// The client side of a <see cref="ClientSessions">session</see>. It numbers requests and acknowledges responses.
/// </summary>
internal sealed class ClerkSession(KvSession session, int maxPending)
{
    // Ascending.
    private readonly List<RequestId> _pending = [];
    private ulong _last;
    private bool _used;

    /// <summary>How long the cluster keeps an unused session.</summary>
    public TimeSpan Timeout => session.Timeout;

    /// <summary>
    /// Whether the next request must go to a new session. The servers remember a limited number of results, counted
    /// from the first unacknowledged request.
    /// </summary>
    public bool IsFull => _last + 1 - FirstUnacknowledged.Value >= (ulong)maxPending;

    /// <summary>Whether the cluster has reported that the session no longer exists.</summary>
    public bool IsGone { get; set; }

    /// <summary>Whether a request is in progress.</summary>
    public bool IsPending => _pending.Count > 0;

    private RequestId FirstUnacknowledged => _pending.Count > 0 ? _pending[0] : new RequestId(_last + 1);

    /// <summary>Creates the command for a new request. All retries have its number.</summary>
    public KvCommand Begin(KvRequest request)
    {
        var number = new RequestId(++_last);
        _pending.Add(number);
        return new KvCommand(request, session.Client, number, FirstUnacknowledged);
    }

    /// <summary>
    /// Lets a retry acknowledge the responses that have arrived since its first attempt. A leader with little memory
    /// waits for that.
    /// </summary>
    public KvCommand WithAcknowledgement(KvCommand command) => command.FirstUnacknowledged == FirstUnacknowledged
        ? command
        : command with { FirstUnacknowledged = FirstUnacknowledged };

    /// <summary>Records that the request has ended: it has a response, or its caller has given up.</summary>
    public void End(KvCommand command, bool answered)
    {
        _pending.Remove(command.RequestId);
        _used |= answered;
    }

    /// <summary>Whether a response has arrived since the last call of this method.</summary>
    public bool WasUsed()
    {
        var used = _used;
        _used = false;
        return used;
    }

    /// <summary>Creates a command that keeps the session alive and acknowledges responses.</summary>
    public KvCommand KeepAlive() =>
        new(KvRequest.KeepAlive, session.Client, FirstUnacknowledged, FirstUnacknowledged);

    /// <summary>Creates the command that closes the session.</summary>
    public KvCommand Close() =>
        new(KvRequest.CloseSession, session.Client, FirstUnacknowledged, FirstUnacknowledged);
}
