using System.ComponentModel;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>An open session.</summary>
/// <param name="Client">The client id for the client's commands.</param>
/// <param name="Timeout">How long the session lives without use, in the time of the log.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KvSession(ClientId Client, TimeSpan Timeout);

/// <summary>
/// Applies each write exactly once (dissertation §6.3). The first result of each write is stored under its ClientId and
/// RequestId until the client acknowledges it. Sessions change only when log entries are applied, and they are part of
/// the snapshot.
/// </summary>
/// <remarks>
/// <para>
/// A log entry opens a session. The session ends when its client closes it, when it is unused for
/// <see cref="KvLimits.SessionTimeout"/> in the time of the log, or when there are <see cref="KvLimits.MaxSessions"/>
/// and another client needs one. Its id is never reused. A write that arrives later gets <see cref="KvStatus.Expired"/>
/// and is not applied.
/// </para>
/// <para>
/// A new client replaces the session that was idle for longest. Sessions without unacknowledged results go first: their
/// clients only have to open a new session. A session in recent use is never replaced, because its client may be about
/// to retry, and because clients beyond the limit would otherwise keep replacing each other. The new client gets
/// <see cref="KvStatus.Busy"/> and retries.
/// </para>
/// <para>
/// The log entry that opens a session carries the leader's limits, so members may be configured differently.
/// </para>
/// <para>
/// A session belongs to the user who has opened it, and does not exist for anybody else. One from before the
/// <see cref="RecordedFormat"/> belongs to its next user. If that is a thief, the client finds its session gone, and
/// opens another.
/// </para>
/// <para>Reads need no session, because a retry is harmless.</para>
/// </remarks>
internal sealed class ClientSessions
{
    private const long MaxStepMs = 24 * 60 * 60 * 1000;

    /// <summary>The memory of a slot in the dictionary.</summary>
    private const long SlotBytes = 28;

    /// <summary>
    /// How long a session must be idle before another client can replace it, unless half its timeout is shorter.
    /// Clerks retry every second or two. This cannot be an option, because all members must decide alike.
    /// </summary>
    private const long MaxGraceMs = 10_000;

    private static readonly KvResult _otherRequest = new(
        KvStatus.Expired, Detail: "the session has a result with this number, but perhaps of another request");

    private readonly Dictionary<ClientId, ClientSession> _byClient = [];

    // In the order in which sessions are replaced. There are two groups for each session timeout in use.
    private readonly List<SessionsByUse> _groups = [];
    private long _sessionsBytes;

    // The sum lacks the session that was used last. Its next command would only have to subtract it again.
    private ulong _sessionsDigest;
    private ClientSession? _latest;

    public int Count => _byClient.Count;

    /// <summary>The latest time in an applied command.</summary>
    public long NowMs { get; private set; }

    /// <summary>The approximate memory of all sessions.</summary>
    public long MemoryBytes { get; private set; }

    /// <inheritdoc cref="ClientSession.ResidentBytes"/>
    public long ResidentBytes => _sessionsBytes + (SlotBytes * _byClient.Capacity);

    /// <inheritdoc cref="ClientSession.FoundBytes"/>
    public long FoundBytes { get; private set; }

    /// <summary>Whether a remembered result may have a <see cref="Spelling"/>.</summary>
    public bool HaveSpelling => _groups.SelectMany(group => group.OldestFirst)
        .Any(session => session.HasResults && session.Results.Any(first => Spelling.MayBeIn(first.Result)));

    /// <summary>The sessions' part of the state hash.</summary>
    public ulong Digest => HashMixer.Mix(_sessionsDigest + (_latest?.Digest ?? 0), (ulong)NowMs);

    /// <summary>
    /// All sessions: first those without unacknowledged results, then the others; within that, by timeout.
    /// </summary>
    public IEnumerable<SessionsByUse> Groups => _groups.Where(group => group.Count > 0);

    /// <summary>Sets the time of a snapshot, before the sessions in it are added.</summary>
    public void StartAt(long timeMs) => NowMs = timeMs;

    /// <summary>
    /// Advances to the time of a command, by at most a day. Removes the sessions that have expired by then.
    /// </summary>
    /// <param name="timeMs">The time of the command.</param>
    /// <param name="isOfVersion3">See <see cref="KvCommand.IsOfVersion3"/>. Its steps had no limit.</param>
    public void Advance(long timeMs, bool isOfVersion3)
    {
        // A new leader's clock may be behind the old one's. A forged command may have a time at the end of all times:
        // if the clock went there, it would stand still from then on, and no session would ever expire.
        NowMs = Math.Max(NowMs, isOfVersion3 ? timeMs : Math.Min(timeMs, NowMs + MaxStepMs));
        foreach (var group in _groups)
            while (group.Oldest is { } session && NowMs - session.LastUsedMs > session.TimeoutMs)
                Remove(session);
    }

    /// <summary>Opens a session. Its id is unique, because no two entries have the same index.</summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="nonce">
    /// A random number from the client. It makes ids unique even if the cluster was set up again.
    /// </param>
    /// <param name="limits">The limits of the server that proposed the entry.</param>
    /// <param name="isOfVersion3">See <see cref="KvCommand.IsOfVersion3"/>.</param>
    /// <param name="owner">See <see cref="ClientSession.Owner"/>.</param>
    public KvResult Open(LogIndex index, ClientId nonce, KvLimits limits, bool isOfVersion3, ulong owner)
    {
        if (Count >= limits.MaxSessions)
        {
            if ((isOfVersion3 ? IdleInVersion3() : _groups.Find(CanEvict)?.Oldest) is not { } idle)
                return KvResult.Refused(
                    KvStatus.Busy, KvReason.SessionsInUse, (ulong)Count, (ulong)limits.MaxSessions);
            Remove(idle);
        }

        var client = new ClientId(HashMixer.Mix(nonce.Value, (ulong)index.Value));
        if (_byClient.ContainsKey(client))
            return KvResult.Refused(KvStatus.Rejected, KvReason.SessionExists, client.Value);
        var session = new ClientSession(client, (long)limits.SessionTimeout.TotalMilliseconds) { Owner = owner };
        session.Use(index, NowMs, session.FirstUnacknowledged);
        Add(session);
        return new KvResult(KvStatus.Ok)
        {
            Session = new KvSession(client, TimeSpan.FromMilliseconds(session.TimeoutMs)),
        };
    }

    /// <summary>Closes a session. Succeeds even if the session has already ended.</summary>
    public KvResult Close(KvCommand command)
    {
        if (Find(command) is { } session)
            Remove(session);
        return new KvResult(KvStatus.Ok);
    }

    /// <summary>Ends all sessions, as if they had expired.</summary>
    public void CloseAll()
    {
        foreach (var group in _groups)
            while (group.Oldest is { } session)
                Remove(session);
    }

    /// <summary>Keeps a session alive without a write.</summary>
    public KvResult KeepAlive(LogIndex index, KvCommand command) =>
        Use(index, command) is null ? Gone(command) : new KvResult(KvStatus.Ok);

    /// <summary>Decides whether to run a write.</summary>
    /// <returns>
    /// The session in which to <see cref="Remember"/> the result; <see langword="null"/> if the write must not run.
    /// Then <paramref name="answer"/> is its result.
    /// </returns>
    public ClientSession? Admit(LogIndex index, KvCommand command, out KvResult answer)
    {
        answer = default;
        var session = Use(index, command);
        if (session is null)
            answer = Gone(command);
        else if (command.RequestId.Value < session.FirstUnacknowledged.Value)
            answer = KvResult.Refused(
                KvStatus.Expired, KvReason.Acknowledged, command.RequestId.Value, session.FirstUnacknowledged.Value);
        else if (!session.TryRecall(command.RequestId, out var first))
            return session;
        else
            answer = command.Parts.Caller is not { } caller || first.IsFor(caller) ? first.Result : _otherRequest;
        return null;
    }

    /// <summary>Stores the first result of an admitted write.</summary>
    public void Remember(ClientSession session, in ClientSession.Remembered first)
    {
        TakeOut(session);
        session.Remember(first);
        PutBack(session);
    }

    /// <summary>Adds a session from a snapshot as the most recently used one.</summary>
    public void Add(ClientSession session)
    {
        _byClient.Add(session.Client, session);
        PutBack(session);
    }

    public bool Contains(ClientId client) => _byClient.ContainsKey(client);

    /// <summary>See <see cref="ClientSession.Owner"/>; 0 if there is no such session.</summary>
    public ulong OwnerOf(ClientId client) => _byClient.GetValueOrDefault(client)?.Owner ?? 0;

    private static KvResult Gone(KvCommand command) =>
        KvResult.Refused(KvStatus.Expired, KvReason.SessionGone, command.ClientId.Value);

    private bool CanEvict(SessionsByUse group) =>
        group.Oldest is { } oldest && NowMs - oldest.LastUsedMs > Math.Min(group.TimeoutMs / 2, MaxGraceMs);

    /// <summary>
    /// Finds an idle session by the rule of version 3: unused for half of its timeout, with or without results.
    /// </summary>
    private ClientSession? IdleInVersion3() => _groups.Select(group => group.Oldest).OfType<ClientSession>()
        .Where(session => NowMs - session.LastUsedMs > session.TimeoutMs / 2)
        .MinBy(session => (session.TimeoutMs, session.LastUsed.Value));

    /// <summary>The session that a command names, unless it belongs to another user.</summary>
    private ClientSession? Find(KvCommand command)
    {
        if (!_byClient.TryGetValue(command.ClientId, out var session))
            return null;
        var isForeign = command.Parts.Caller is { } caller && session.Owner != 0 && session.Owner != caller.User;
        return isForeign ? null : session;
    }

    private ClientSession? Use(LogIndex index, KvCommand command)
    {
        if (Find(command) is not { } session)
            return null;
        TakeOut(session);
        session.Owner = command.Parts.Caller?.User ?? session.Owner;
        session.Use(index, NowMs, command.FirstUnacknowledged);
        PutBack(session);
        return session;
    }

    private void Remove(ClientSession session)
    {
        _byClient.Remove(session.Client);
        TakeOut(session);
    }

    /// <summary>
    /// Removes a session from its group, the hash and the memory before it changes, because these depend on its
    /// content.
    /// </summary>
    private void TakeOut(ClientSession session)
    {
        if (session == _latest)
            _latest = null;
        else
            _sessionsDigest -= session.Digest;
        MemoryBytes -= session.MemoryBytes;
        _sessionsBytes -= session.ResidentBytes;
        FoundBytes -= session.FoundBytes;
        GroupOf(session).Detach(session);
    }

    /// <summary>Adds a session again after its use.</summary>
    private void PutBack(ClientSession session)
    {
        _sessionsDigest += _latest?.Digest ?? 0;
        _latest = session;
        MemoryBytes += session.MemoryBytes;
        _sessionsBytes += session.ResidentBytes;
        FoundBytes += session.FoundBytes;
        GroupOf(session).Append(session);
    }

    private SessionsByUse GroupOf(ClientSession session)
    {
        var key = (session.HasResults, session.TimeoutMs);
        if (session.Group is { } last && last.Key == key)
            return last;
        var position = 0;
        while (position < _groups.Count && _groups[position].Key.CompareTo(key) < 0)
            position++;
        if (position == _groups.Count || _groups[position].Key != key)
            _groups.Insert(position, new SessionsByUse(key));
        return session.Group = _groups[position];
    }
}
