namespace RaftKv.Consensus;

/// <summary>
/// The members of the cluster and the rule for a quorum. Immutable. In a joint configuration (paper §6), a quorum needs
/// a majority of C_old and a majority of C_new.
/// </summary>
public sealed class Configuration : IEquatable<Configuration>
{
    /// <summary>The largest number of members.</summary>
    public const int MaxMembers = 64;

    /// <summary>The highest 24 bits of the fingerprint of a restored cluster.</summary>
    private const ulong RestoredMark = 0x9E_3B_D5;
    private const int MarkShift = 40;

    private readonly Member[] _members;
    private readonly NodeId[] _voters;
    private readonly NodeId[] _oldVoters;

    /// <summary>Creates a configuration of these members.</summary>
    /// <param name="members">The members, at most <see cref="MaxMembers"/>.</param>
    /// <param name="highestId">See <see cref="HighestId"/>; by default the highest id among the members.</param>
    /// <param name="founding">See <see cref="Founding"/>.</param>
    /// <exception cref="ArgumentException">An id is not positive or occurs twice.</exception>
    public Configuration(IEnumerable<Member> members, NodeId highestId = default, ulong founding = 0)
    {
        _members = [.. members];
        Array.Sort(_members, static (left, right) => left.Id.CompareTo(right.Id));
        for (var i = 0; i < _members.Length; i++)
        {
            if (_members[i].Id.Value <= 0 || (i > 0 && _members[i].Id == _members[i - 1].Id))
                throw new ArgumentException($"Members must have positive, unique ids, unlike {_members[i].Id}.");
        }

        if (_members.Length > MaxMembers)
            throw new ArgumentException($"{_members.Length} members exceed the limit of {MaxMembers}.");
        HighestId = _members.Length > 0 && _members[^1].Id > highestId ? _members[^1].Id : highestId;
        Founding = founding;
        IsJoint = _members.Any(member => member.Role > MemberRole.Learner);
        _voters = [.. _members.Where(member => member.VotesInNew).Select(member => member.Id)];
        _oldVoters = [.. _members.Where(member => IsJoint && member.VotesInOld).Select(member => member.Id)];
    }

    /// <summary>No members. This is the configuration of a server that has never been added to a cluster.</summary>
    public static Configuration Empty { get; } = new([]);

    /// <summary>The members in order of their ids.</summary>
    public IReadOnlyList<Member> Members => _members;

    /// <summary>The voters of C_new, or of the only configuration, in order of their ids.</summary>
    public IReadOnlyList<NodeId> Voters => _voters;

    /// <summary>
    /// The highest id that any member has ever had. Ids are never reused: a server that has lost its disk must not be
    /// mistaken for its former self.
    /// </summary>
    public NodeId HighestId { get; }

    /// <summary>
    /// A fingerprint of the cluster's first configuration. All later configurations contain it; 0: none. It
    /// distinguishes clusters with the same name.
    /// </summary>
    public ulong Founding { get; }

    /// <summary>
    /// Whether the cluster was made from another cluster's data, by a restore or a recovery. <see cref="Founding"/>
    /// has a mark then, unless the restore is older than that mark.
    /// </summary>
    internal bool IsRestored => Founding >> MarkShift == RestoredMark;

    /// <summary>Whether a quorum needs two majorities.</summary>
    public bool IsJoint { get; }

    /// <summary>Whether a member has a <see cref="Member.Note"/>.</summary>
    internal bool HasNotes => Array.Exists(_members, member => member.Note is { Length: > 0 });

    /// <summary>Creates a configuration of these voters, without addresses.</summary>
    public static Configuration Of(params IEnumerable<NodeId> voters) =>
        new(voters.Select(voter => new Member(voter, "", MemberRole.Voter)));

    /// <summary>Makes the fingerprint of a restored or recovered cluster from a hash or a random number.</summary>
    internal static ulong RestoredFounding(ulong bits) => (RestoredMark << MarkShift) | (bits % (1UL << MarkShift));

    /// <summary>Finds a member; <see langword="null"/> if there is none with this id.</summary>
    public Member? Find(NodeId id)
    {
        foreach (ref readonly var member in _members.AsSpan())
        {
            if (member.Id == id)
                return member;
        }

        return null;
    }

    /// <summary>Whether this member counts in any majority.</summary>
    public bool IsVoter(NodeId id) => Array.IndexOf(_voters, id) >= 0 || Array.IndexOf(_oldVoters, id) >= 0;

    /// <summary>
    /// The highest value that a quorum has reached. This rule determines the commit index (from match indexes),
    /// elections (from votes), read rounds (from answered numbers), and CheckQuorum and leases (from times of contact).
    /// </summary>
    /// <param name="valueOf">
    /// Returns the value that a voter has reached. Pass a cached delegate to avoid allocations.
    /// </param>
    /// <returns><see cref="long.MinValue"/> if there are no voters, so there can be no quorum.</returns>
    public long Reached(Func<NodeId, long> valueOf)
    {
        var reached = Quorum.Reached(_voters, valueOf);
        return IsJoint ? Math.Min(reached, Quorum.Reached(_oldVoters, valueOf)) : reached;
    }

    /// <inheritdoc/>
    public bool Equals(Configuration? other) =>
        other is not null && (HighestId, Founding) == (other.HighestId, other.Founding)
        && _members.AsSpan().SequenceEqual(other._members);

    /// <summary>Also compares the notes, which programs cannot see.</summary>
    internal bool EqualsWithNotes(Configuration other) =>
        ReferenceEquals(this, other)
        || (Equals(other) && _members.Zip(other._members).All(pair => pair.First.Note == pair.Second.Note));

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Configuration);

    /// <inheritdoc/>
    public override int GetHashCode() => HighestId.Value;

    /// <summary>Lists the voters of each half and the learners: <c>(n1 n2 n3)&amp;(n1 n2) learners n4</c>.</summary>
    public override string ToString()
    {
        var text = $"({string.Join(' ', _voters)})";
        if (IsJoint)
            text += $"&({string.Join(' ', _oldVoters)})";
        var learners = _members.Where(member => member.Role == MemberRole.Learner).Select(member => member.Id);
        return learners.Any() ? $"{text} learners {string.Join(' ', learners)}" : text;
    }
}
