using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Brings Raft messages to their groups, and keeps those of other clusters and incarnations out.</summary>
internal sealed class MessageGate(
    IReadOnlyDictionary<GroupId, IReplica> groups, NodeIdentity identity, NodeIncarnation incarnation,
    PeerAdmission peers, PeerLinks links)
{
    private readonly FirstStarts _firstStarts = new(incarnation);

    /// <returns>Why the connection must end; <see langword="null"/> if it stays.</returns>
    public string? Receive(GroupId group, in Message message, Hello sender, IncarnationStamp stamp)
    {
        if (!identity.Admit(sender, stamp))
            return null;
        var replica = groups.GetValueOrDefault(group);
        if (incarnation.MustNotEnter(sender, stamp))
        {
            replica?.Raft.NoteRefused(message, "the sender's cluster may know this member with other data");
            return null;
        }

        var verdict = incarnation.Judge(group, message, stamp);
        if (verdict != IncarnationVerdict.Pass)
        {
            replica?.Raft.NoteRefused(message, "the sender may belong to another incarnation of the cluster");
            return verdict == IncarnationVerdict.Refuse ? RpcIdentity.OtherIncarnation(sender.From) : null;
        }

        links.LearnAddress(sender.From, sender.Address);
        links.Heard(sender.From);
        if (replica is null)
            return null;
        // The store may have outgrown a learner since its hello.
        if (peers.Admits(sender, replica, out var refusal))
            replica.Receive(message);
        if (group == GroupId.First && message.Kind == MessageKind.AppendReply)
            _firstStarts.Record(replica);
        return refusal;
    }
}
