using System.Text;

namespace RaftKv.Consensus;

/// <summary>
/// Computes the next configuration (paper §6; dissertation §4.3). A change of the voters goes through a joint
/// configuration, whether it affects one voter or all. Any other change leaves the majorities as they are and takes one
/// step.
/// </summary>
internal static class ConfigurationChange
{
    /// <summary>
    /// How far a new id may be above the highest id so far. Lower ids can never be used again, so one very high id
    /// would use up all others.
    /// </summary>
    public const int MaxIdStep = 1000;

    /// <summary>
    /// Computes the configuration after <paramref name="current"/>, which must not be joint, when these changes begin.
    /// </summary>
    /// <returns>Why the changes are invalid; <see langword="null"/> if they are valid.</returns>
    public static string? Begin(
        Configuration current, IReadOnlyList<MemberChange> changes, out Configuration next)
    {
        next = current;
        var members = current.Members.ToDictionary(member => member.Id);
        if (changes.Count == 0)
            return "the request contains no change";
        var highestId = current.HighestId;
        var changed = new HashSet<NodeId>();
        foreach (var change in changes)
        {
            if (!changed.Add(change.Id))
                return $"{change.Id.Name} occurs twice in the request";
            if (Objection(current, members, highestId, change) is { } objection)
                return objection;
            if (change.Note is { Length: > 0 } note && members.TryGetValue(change.Id, out var member))
                members[change.Id] = member with { Note = note };
            if (change.Id > highestId)
                highestId = change.Id;
        }

        if (members.Count > Configuration.MaxMembers)
            return $"a cluster has at most {Configuration.MaxMembers} members, not {members.Count}";
        next = new Configuration(members.Values, highestId, current.Founding);
        if (ConfigurationCodec.LengthOf(next) is > ConfigurationCodec.MaxBytes and var bytes)
            return $"the members and their notes take {bytes} bytes; the limit is {ConfigurationCodec.MaxBytes}";
        return next.Voters.Count == 0 ? "no voter would be left" : null;
    }

    /// <summary>Computes C_new, which follows a joint configuration.</summary>
    public static Configuration End(Configuration joint) => new(
        joint.Members.Where(member => member.Role != MemberRole.OutgoingVoter).Select(member => member.Role switch
        {
            MemberRole.IncomingVoter => member with { Role = MemberRole.Voter },
            MemberRole.DemotedVoter => member with { Role = MemberRole.Learner },
            _ => member,
        }),
        joint.HighestId,
        joint.Founding);

    private static string? Objection(
        Configuration current, Dictionary<NodeId, Member> members, NodeId highestId, in MemberChange change)
    {
        var (kind, id, address) = change;
        if (id.Value <= 0)
            return $"ids must be positive, but {id.Value} is not";
        if (kind is MemberChangeKind.AddLearner or MemberChangeKind.Move)
        {
            if (string.IsNullOrWhiteSpace(address) || Encoding.UTF8.GetByteCount(address) > Member.MaxAddressBytes)
                return $"{id.Name} needs an address of 1 to {Member.MaxAddressBytes} bytes";
            var user = members.Values.FirstOrDefault(other => other.Id != id && other.Address == address).Id;
            if (user != NodeId.None)
                return $"{user.Name} already has the address {address}";
        }

        if (kind == MemberChangeKind.AddLearner)
        {
            if (current.Find(id) is not null)
                return $"{id.Name} is already a member";
            // Messages to or from a former member may still arrive. A new member must never get them.
            var (first, last) = (highestId.Value + 1L, Math.Min(highestId.Value + (long)MaxIdStep, int.MaxValue));
            if (id.Value < first || id.Value > last)
                return first > last
                    ? $"no id is left above {highestId.Value}, and lower ids are never used again"
                    : $"a new node needs an id from {first} to {last}, not {id.Value}: ids are never used twice";
            members.Add(id, new Member(id, address, MemberRole.Learner));
            return null;
        }

        if (current.Find(id) is not { } member)
            return $"{id.Name} is not a member";
        switch (kind, member.Role)
        {
            case (MemberChangeKind.Promote, MemberRole.Learner):
                members[id] = member with { Role = MemberRole.IncomingVoter };
                return null;
            case (MemberChangeKind.Demote, MemberRole.Voter):
                members[id] = member with { Role = MemberRole.DemotedVoter };
                return null;
            case (MemberChangeKind.Remove, MemberRole.Voter):
                members[id] = member with { Role = MemberRole.OutgoingVoter };
                return null;
            case (MemberChangeKind.Remove, MemberRole.Learner):
                members.Remove(id);
                return null;
            case (MemberChangeKind.Move, _):
                members[id] = member with { Address = address };
                return null;
            case (MemberChangeKind.Annotate, _):
                return null;
            default:
                return $"{id.Name} is already a {(member.VotesInNew ? "voter" : "learner")}";
        }
    }
}
