using Xunit;

namespace RaftKv.Consensus.Tests;

public sealed class ConfigurationTests
{
    private static readonly Member[] _members =
        [new(new(1), "one", MemberRole.Voter), new(new(2), "two", MemberRole.Learner)];

    [Fact]
    public void Equal_configurations_have_equal_members_highest_ids_and_fingerprints()
    {
        var configuration = new Configuration(_members, new(5), 7);
        Assert.Equal(new Configuration(_members, new(5), 7), configuration);
        Assert.NotEqual(new Configuration(_members[..1], new(5), 7), configuration);
        Assert.NotEqual(new Configuration(_members, new(6), 7), configuration);
        Assert.NotEqual(new Configuration(_members, new(5), 8), configuration);
    }

    [Fact]
    public void The_largest_configuration_survives_its_encoding()
    {
        var address = new string('a', Member.MaxAddressBytes);
        var largest = new Configuration(Enumerable.Range(1, Configuration.MaxMembers)
            .Select(id => new Member(new(id), address, MemberRole.Voter)));

        var bytes = ConfigurationCodec.Encode(largest);

        Assert.Equal(ConfigurationCodec.MaxBytes, bytes.Length);
        Assert.True(ConfigurationCodec.TryDecode(bytes, out var decoded));
        Assert.Equal(largest, decoded);
    }

    [Fact]
    public void Only_a_configuration_with_notes_has_the_new_format_and_it_stays_within_the_limit()
    {
        var plain = new Configuration(_members);
        var change = new MemberChange(MemberChangeKind.Annotate, _members[0].Id);

        Assert.Null(ConfigurationChange.Begin(plain, [change with { Note = "é" }], out var noted));

        var bytes = ConfigurationCodec.Encode(noted);
        Assert.Equal((2, 3), (ConfigurationCodec.Encode(plain)[0], bytes[0]));
        Assert.True(ConfigurationCodec.TryDecode(bytes, out var decoded));
        Assert.Equal([_members[0] with { Note = "é" }, .. _members[1..]], decoded.Members);
        Assert.False(ConfigurationCodec.TryDecode(bytes.AsSpan(..^1), out _));
        var tooLong = change with { Note = new string('n', ConfigurationCodec.MaxBytes) };
        Assert.Contains("the limit is", ConfigurationChange.Begin(plain, [tooLong], out _));
    }

    /// <summary>
    /// The bytes: version, highest id (4), members (2), fingerprint (8); each member's id (4), role, address.
    /// </summary>
    [Theory]
    [InlineData(0, 99)]
    [InlineData(1, 1)]
    [InlineData(5, 3)]
    [InlineData(15, 2)]
    [InlineData(19, 0)]
    [InlineData(19, 99)]
    [InlineData(22, 255)]
    public void A_damaged_configuration_is_refused(int offset, byte value)
    {
        var bytes = ConfigurationCodec.Encode(new(_members));
        Assert.True(ConfigurationCodec.TryDecode(bytes, out _));
        Assert.False(ConfigurationCodec.TryDecode(bytes.AsSpan(..^1), out _));
        Assert.False(ConfigurationCodec.TryDecode([.. bytes, 0], out _));

        bytes[offset] = value;

        Assert.False(ConfigurationCodec.TryDecode(bytes, out _));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(Member.MaxAddressBytes, true)]
    [InlineData(Member.MaxAddressBytes + 1, false)]
    public void A_new_member_needs_an_address_of_a_valid_length(int length, bool isValid)
    {
        var change = new MemberChange(MemberChangeKind.AddLearner, new(3), new string('a', length));
        Assert.Equal(isValid, ConfigurationChange.Begin(new(_members), [change], out _) is null);
    }

    [Fact]
    public void A_configuration_cannot_contain_a_server_twice() =>
        Assert.Throws<ArgumentException>(() => new Configuration([_members[0], _members[0]]));

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void An_id_comes_after_lower_ids_only(int id, bool isAfterTwo)
    {
        Assert.Equal(isAfterTwo, new NodeId(id) > new NodeId(2));
        Assert.Equal(isAfterTwo, new GroupId(id) > new GroupId(2));
    }

    [Fact]
    public void A_change_of_the_members_is_not_idempotent_but_reading_is()
    {
        Assert.False(new MembershipRequest([new(MemberChangeKind.Promote, new(2))], WhenSettled: false).IsRepeatable);
        Assert.True(new MembershipRequest([], WhenSettled: false).IsRepeatable);
        Assert.True(new SnapshotRequest(SnapshotId.None, 0).IsRepeatable);
    }
}
