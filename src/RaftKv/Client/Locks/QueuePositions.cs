using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>
/// Finds the positions of several callers in one pass over the keys of a <see cref="LockQueueKeys"/>.
/// </summary>
internal sealed class QueuePositions
{
    private readonly long[] _tokens;
    private readonly HashSet<LockQueueKeys.Ticket> _missing;

    // For each token, the last key that was created before it, but not before the previous token.
    private readonly KvItem?[] _before;
    private KvItem? _first;
    private long _revision;

    public QueuePositions(IEnumerable<LockQueueKeys.Ticket> tickets)
    {
        _missing = [.. tickets];
        _tokens = [.. _missing.Select(ticket => ticket.Token).Distinct().Order()];
        _before = new KvItem?[_tokens.Length];
    }

    /// <summary>Adds a key of the queue. The keys may come in any order.</summary>
    public void Add(in KvItem item)
    {
        if (item.CreateRevision < (_first?.CreateRevision ?? long.MaxValue))
            _first = item;
        var found = Array.BinarySearch(_tokens, item.CreateRevision);
        if (found >= 0)
            _missing.Remove(new(item.Key, item.CreateRevision));
        var next = found >= 0 ? found + 1 : ~found;
        if (next < _tokens.Length && item.CreateRevision > (_before[next]?.CreateRevision ?? 0))
            _before[next] = item with { Value = default };
    }

    /// <summary>Ends the pass. A caller whose neighbour has left the queue stands behind an earlier key.</summary>
    public void Complete(long revision)
    {
        _revision = revision;
        for (var i = 1; i < _before.Length; i++)
            _before[i] ??= _before[i - 1];
    }

    public LockQueueKeys.Position Of(LockQueueKeys.Ticket ticket) =>
        new(_first, _before[Array.BinarySearch(_tokens, ticket.Token)], !_missing.Contains(ticket), _revision);
}
