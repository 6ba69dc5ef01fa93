using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Maintenance;

/// <summary>A group that was written to a backup.</summary>
/// <param name="Shard">The shard; 0 if the backup has a single group.</param>
/// <param name="Snapshot">The last entry that the backup contains.</param>
/// <param name="Bytes">The length of the content.</param>
/// <param name="Server">The address of the server that has sent it.</param>
internal sealed record SavedPart(int Shard, SnapshotId Snapshot, long Bytes, string Server)
{
    /// <summary>Whether it is a <see cref="LastCopy"/>, which no leader has confirmed.</summary>
    public bool IsLastCopy { get; init; }
}

/// <summary>The content of a group in a backup.</summary>
/// <param name="Shard">The shard; 0 if the backup has a single group.</param>
/// <param name="Snapshot">The last entry that the backup contains.</param>
/// <param name="Bytes">The length of the content.</param>
/// <param name="Members">The members at that time.</param>
/// <param name="Keys">The number of keys.</param>
/// <param name="Revision">The revision.</param>
/// <param name="Hash">See <see cref="KeyValue.KvStateMachine.StateHash"/>.</param>
/// <param name="Size">What the group needs on a node.</param>
internal sealed record VerifiedPart(
    int Shard, SnapshotId Snapshot, long Bytes, Configuration Members, int Keys, long Revision, ulong Hash,
    StoreSize Size);
