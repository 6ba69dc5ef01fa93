using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The sessions of the model. They decide whether a write runs, is a retry, or comes too late. A full server chooses
/// which idle session it replaces, so the model keeps those until a server refuses them.
/// </summary>
internal sealed class SessionModel(Action<string, string> fail)
{
    private const string Property = "a session ends only when it may";

    private readonly Dictionary<ClientId, Session> _sessions = [];

    /// <summary>The most sessions that can be open.</summary>
    public int Count => _sessions.Count;

    /// <summary>The most memory that the sessions can count against a quota.</summary>
    public long MostBytes => _sessions.Values.Sum(BytesOf);

    /// <summary>Ends the sessions whose time is over.</summary>
    public void Advance(long nowMs)
    {
        foreach (var (client, session) in _sessions)
        {
            if (nowMs - session.UsedMs > session.TimeoutMs)
                _sessions.Remove(client);
        }
    }

    public void Open(KvCommand command, in KvResult result, long nowMs)
    {
        if (_sessions.Count >= command.Limits.MaxSessions)
        {
            foreach (var idle in _sessions.Values)
                idle.MayBeReplaced |= nowMs - idle.UsedMs > Math.Min(idle.TimeoutMs / 2, 10_000);
        }
        else if (result.Session is null)
        {
            fail(Property, $"a new session is refused, although only {_sessions.Count} are open: {result.Detail}");
        }

        if (result.Session is { } opened)
        {
            _sessions[opened.Client] = new Session((long)opened.Timeout.TotalMilliseconds)
            {
                UsedMs = nowMs,
                Owner = command.Parts.Caller?.User,
            };
        }
    }

    public void Close(KvCommand command)
    {
        if (!IsForeign(command))
            _sessions.Remove(command.ClientId);
    }

    /// <summary>Uses the session of a command, and checks whether the server was right to find it or not.</summary>
    /// <returns>The session, if the command is a write that must run now.</returns>
    public Session? Use(KvCommand command, in KvResult result, long nowMs)
    {
        var isGone = result.Refusal?.Reason == KvReason.SessionGone;
        if (IsForeign(command) && ClerkUsers.IsOfRogue(command.Request))
            return null;
        if (!_sessions.TryGetValue(command.ClientId, out var session) || (isGone && session.MayBeReplaced))
        {
            _sessions.Remove(command.ClientId);
            if (!isGone)
                fail(Property, $"{command.Request} runs in session {command.ClientId}, which has ended");
            return null;
        }

        if (isGone)
            fail(Property, $"session {command.ClientId} is gone {nowMs - session.UsedMs} ms after its last use");
        (session.UsedMs, session.MayBeReplaced) = (nowMs, false);
        session.Acknowledge(command.FirstUnacknowledged.Value);
        session.Owner ??= command.Parts.Caller?.User;
        if (command.Operation == KvOperation.KeepAlive)
            return null;
        // Her client judges her answers. Here, they only take memory.
        if (ClerkUsers.IsOfRogue(command.Request))
        {
            if (result.Status != KvStatus.Expired)
                session.Results.TryAdd(command.RequestId.Value, result);
            return null;
        }

        if (!session.Results.TryGetValue(command.RequestId.Value, out var first))
        {
            if (session.Owner is null)
                session.Unattributed.Add(command.RequestId.Value);
            if (command.RequestId.Value >= session.First)
                return session;
            first = KvResult.Refused(KvStatus.Expired, KvReason.Acknowledged, command.RequestId.Value, session.First);
        }

        // Nobody knows who may see the values that a write has found before the upgrade.
        var isWithheld = result.Status == KvStatus.Expired && command.Parts.Caller is { MayReadAll: false }
            && session.Unattributed.Contains(command.RequestId.Value) && Weigh(first, perPart: 0) > 0;
        if (!isWithheld && CallText.Of(result) != CallText.Of(first))
            fail("a write has one result", $"the retry of {CallText.Short(CallText.Of(command.Request))} gets "
                + CallText.Difference(CallText.Of(result), CallText.Of(first)));
        return null;
    }

    private bool IsForeign(KvCommand command) => command.Parts.Caller is { } caller
        && _sessions.GetValueOrDefault(command.ClientId)?.Owner is { } owner && owner != caller.User;

    private static long BytesOf(Session session) => 200 + session.Results.Values.Sum(each => Weigh(each, perPart: 200));

    /// <summary>The bytes of keys and values in a result, and some more for each of its parts.</summary>
    public static long Weigh(KvResult result, int perPart) =>
        (perPart * (1L + (result.Leases?.Count ?? 0))) + (result.Value?.Length ?? 0)
        + (result.Page?.Items.Sum(item => perPart + item.Key.Length + item.Value.Length) ?? 0)
        + (result.Results?.Sum(part => Weigh(part, perPart)) ?? 0);

    internal sealed class Session(long timeoutMs)
    {
        public long TimeoutMs => timeoutMs;

        public long UsedMs { get; set; }

        public ulong? Owner { get; set; }

        /// <summary>The requests that have run before the session had an owner.</summary>
        public HashSet<ulong> Unattributed { get; } = [];

        public bool MayBeReplaced { get; set; }

        /// <summary>The first request whose answer the client has not acknowledged.</summary>
        public ulong First { get; private set; }

        public Dictionary<ulong, KvResult> Results { get; } = [];

        /// <summary>The bytes of keys and values in the results.</summary>
        public long FoundBytes => Results.Values.Sum(result => Weigh(result, perPart: 0));

        public void Acknowledge(ulong first)
        {
            First = Math.Max(First, first);
            foreach (var request in Results.Keys)
            {
                if (request < First)
                    Results.Remove(request);
            }
        }
    }
}
