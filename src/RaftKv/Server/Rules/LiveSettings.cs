using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// The settings of a store that change while it runs. A host of shards and the etcd API both begin with a running
/// store, so they cannot use its options.
/// </summary>
/// <remarks>
/// The other rules of this folder are fixed. <see cref="InternalKeys"/> guards the cluster's own keys against writes,
/// and <see cref="InternalKeyFilter"/> leaves them out of reads. <see cref="ResultScope"/> keeps a remembered result
/// from showing other keys than its request may read.
/// </remarks>
internal sealed class LiveSettings(KvLimits limits)
{
    private Func<KvRequest, string?>? _whyForbidden;
    private Func<NodeId, ulong>? _etcdIdOf;

    /// <summary>The limits that apply while this server leads.</summary>
    public KvLimits Limits { get; set; } = limits;

    /// <summary>A shard's part of the node's history; <see langword="null"/>: the store has all of it.</summary>
    public long? HistoryShareBytes { get; set; }

    /// <summary>A shard's part of the heap for the index of histories; <see langword="null"/>: an equal one.</summary>
    public long? HistoryIndexShareBytes { get; set; }

    /// <summary>Whether the store has nothing but the map of the shards.</summary>
    public bool IsController => _whyForbidden is not null;

    /// <summary>Whether the node serves the etcd API from this store.</summary>
    public bool HasEtcdApi => _etcdIdOf is not null;

    /// <summary>Reserves the store for the map of the shards.</summary>
    /// <param name="whyForbidden">Says why the leader must not propose a request.</param>
    public void BecomeController(Func<KvRequest, string?> whyForbidden)
    {
        _whyForbidden = whyForbidden;
        // The map can be longer than the values that clients may write.
        Limits = new KvLimits();
    }

    /// <summary>Notes that the node serves the etcd API from this store.</summary>
    /// <param name="idOf">Returns the id under which etcd's clients know a member.</param>
    public void AddEtcdApi(Func<NodeId, ulong> idOf) => _etcdIdOf = idOf;

    /// <summary>Says why a controller refuses a request; <see langword="null"/> if it may enter the log.</summary>
    public string? WhyForbidden(KvRequest request) => _whyForbidden?.Invoke(request);

    /// <summary>Returns the id under which an alarm names a member.</summary>
    public ulong AlarmIdOf(NodeId member) => _etcdIdOf?.Invoke(member) ?? (ulong)member.Value;
}
