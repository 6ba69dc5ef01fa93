namespace RaftKv.KeyValue;

/// <summary>A group of sessions in the order of their last use. They expire and are replaced in this order.</summary>
/// <param name="key">The common properties of the group.</param>
internal sealed class SessionsByUse((bool HaveResults, long TimeoutMs) key)
{
    private ClientSession? _newest;

    public (bool HaveResults, long TimeoutMs) Key => key;

    public long TimeoutMs => key.TimeoutMs;

    public int Count { get; private set; }

    public ClientSession? Oldest { get; private set; }

    public IEnumerable<ClientSession> OldestFirst
    {
        get
        {
            for (var session = Oldest; session is not null; session = session.Newer)
                yield return session;
        }
    }

    /// <summary>Adds a session as the most recently used one.</summary>
    public void Append(ClientSession session)
    {
        (session.Older, session.Newer) = (_newest, null);
        if (_newest is null)
            Oldest = session;
        else
            _newest.Newer = session;
        _newest = session;
        Count++;
    }

    public void Detach(ClientSession session)
    {
        Count--;
        if (session.Older is { } older)
            older.Newer = session.Newer;
        else
            Oldest = session.Newer;
        if (session.Newer is { } newer)
            newer.Older = session.Older;
        else
            _newest = session.Older;
    }
}
