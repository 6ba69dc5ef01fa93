using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Says whether a leader may put a newer format into the log of its group, during a rolling upgrade. A member's
/// version is that of its last connection, and 0 if this node has not met it.
/// </summary>
/// <remarks>
/// A leader cannot tell a member that has never started from an old one that is down. So the log records a version
/// once all members have had it. Its gates then stay open, and <see cref="PeerAdmission"/> refuses older members.
/// </remarks>
internal sealed class MemberVersions(IReplica replica, RaftNodeOptions options, PeerLinks links)
{
    /// <summary>Whether the log has recorded that all members read <see cref="KeyValue.CommandParts"/>.</summary>
    public bool AreRecorded => Recorded >= ProtocolVersions.WithParts;

    /// <summary>
    /// Whether the log has yet to record the version of this node. A shard gets no record, because it may move to a
    /// node that is not upgraded yet.
    /// </summary>
    public bool AwaitRecord =>
        Recorded < OwnFormat && !options.NodesReturn && OwnFormat >= ProtocolVersions.WithParts;

    /// <summary>The version that all members have, if the log can record it and has not done so; otherwise 0.</summary>
    public int DueRecord
    {
        get
        {
            if (!AwaitRecord)
                return 0;
            var common = OwnFormat;
            foreach (var member in Raft.Configuration.Members)
                common = Math.Min(common, VersionOf(member.Id));
            var format = KeyValue.RecordedFormat.Of(common);
            return format > Recorded ? format : 0;
        }
    }

    /// <summary>Whether all members have newer formats than the log has recorded.</summary>
    public bool IsRecordDue => DueRecord > 0;

    /// <summary>Whether commands may have etcd's rules, forbidden ranges and alarms.</summary>
    public bool AllowEtcdRules => AllHave(ProtocolVersions.WithEtcdRules);

    /// <summary>Whether commands may need <see cref="KeyValue.AllKeysRules"/>.</summary>
    public bool AllowAllKeys => AllHave(ProtocolVersions.WithAllKeys);

    /// <summary>Whether commands may have <see cref="KeyValue.CommandParts.HidesOwnWrites"/>.</summary>
    public bool AllowHiddenWrites => AllHave(ProtocolVersions.WithHiddenWrites);

    /// <summary>Whether commands may have <see cref="KeyValue.KvRequest.FurtherLeases"/>.</summary>
    public bool AllowSharedRenewals => AllHave(ProtocolVersions.WithSharedRenewals);

    /// <summary>Whether a voter is known to hold two states while it restores a snapshot.</summary>
    public bool HasVoterWithTwoStates
    {
        get
        {
            foreach (var member in Raft.Configuration.Members)
            {
                var isOlder = VersionOf(member.Id) is > 0 and < ProtocolVersions.WithOneState;
                if (isOlder && member.Role != MemberRole.Learner)
                    return true;
            }

            return false;
        }
    }

    /// <summary>Whether all members are known to hold one state at a time.</summary>
    public bool AllHoldOneState => AllHave(ProtocolVersions.WithOneState);

    /// <summary>Whether a configuration may have notes. All members have read those that it has already.</summary>
    public bool AllowNotes => Raft.Configuration.HasNotes || AllHave(ProtocolVersions.WithNotes);

    /// <summary>
    /// Whether the history may begin. A new cluster must not wait for its last member, so a majority of the voters is
    /// enough unless a member is known to be too old.
    /// </summary>
    public bool AllowHistory
    {
        get
        {
            var voters = 0;
            var knownVoters = 0;
            foreach (var member in Raft.Configuration.Members)
            {
                var version = VersionOf(member.Id);
                if (version is > 0 and < ProtocolVersions.WithHistory)
                    return false;
                if (member.Role != MemberRole.Voter)
                    continue;
                voters++;
                if (version > 0)
                    knownVoters++;
            }

            return 2 * knownVoters > voters;
        }
    }

    private Raft Raft => replica.Raft;

    private int Recorded => replica.Owner.RecordedProtocol;

    /// <summary>A record shuts older releases out, so a version that changes only the network gets none.</summary>
    private int OwnFormat => KeyValue.RecordedFormat.Of(options.Versions.Newest);

    /// <summary>Whether the log has recorded a protocol version, or all members are known to have it.</summary>
    public bool AllHave(int version)
    {
        if (Recorded >= version)
            return true;
        foreach (var member in Raft.Configuration.Members)
        {
            if (VersionOf(member.Id) < version)
                return false;
        }

        return true;
    }

    private int VersionOf(NodeId member) =>
        member == Raft.Id ? options.Versions.Newest : links.VersionOf(member);
}
