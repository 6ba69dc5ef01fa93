using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Wire;
using Xunit;
using Protocol = RaftKv.Wire.Protocol;

namespace RaftKv.Parts.Wire;

/// <summary>Moves each field of a valid message to the end of its range, and just beyond.</summary>
public sealed class FieldRangeTests
{
    private static readonly NodeId _one = new(1);
    private static readonly Configuration _members = new([new Member(_one, "n1", MemberRole.Voter)]);

    private readonly FrameWriter _frames = new();

    [Fact]
    public void A_greeting_keeps_its_ranges() => AssertRanges(
        Protocol.Hello.Parser,
        Body(new Hello(new(1, 3), "c", _one, _one, "n1", Founding: 1).Write(_frames)),
        body => Hello.TryRead(body, out _, out _));

    [Fact]
    public void A_request_of_an_administrator_keeps_its_ranges()
    {
        AdministrationRequest[] requests =
        [
            new TransferRequest(_one),
            new SnapshotRequest(new(new(7), new(2)), 9, IsBackup: true),
            new MembershipRequest([new(MemberChangeKind.Move, _one, "n1")], WhenSettled: true),
        ];

        Assert.All(requests, request => AssertRanges(
            Protocol.Administration.Parser,
            Body(AdministrationCodec.Write(_frames, 1, request)),
            body => AdministrationCodec.TryRead(body, out _, out _)));
    }

    [Fact]
    public void A_status_keeps_its_ranges()
    {
        var status = new ServerStatus(_one, Role.Leader, new(5), _one, new(9), new(8), _members, new(1));
        var reply = Body(ReplyCodec.Write(_frames, 1, new KvReply(KvStatus.Ok) { Server = status }));

        AssertRanges(Protocol.Reply.Parser, reply, body => ReplyCodec.TryRead(body, out _, out _));
    }

    [Fact]
    public void A_command_keeps_its_ranges()
    {
        var watch = LabCluster.Command(KvRequest.Watch(KvScan.Of("k"), 1, Rig.Moment));
        CommandCodec.TryWrite(_frames, 1, watch, out var frame, out _);

        AssertRanges(Protocol.Command.Parser, Body(frame), body => CommandCodec.Read(body, 1, out _) is null);
    }

    [Theory]
    [InlineData(EntryKind.Configuration, 0, 0, true)]
    [InlineData(EntryKind.Configuration, -1, 0, false)]
    [InlineData(EntryKind.Command, 0, 0, false)]
    [InlineData(EntryKind.NoOp, 1, long.MaxValue - 1, true)]
    [InlineData(EntryKind.NoOp, 1, long.MaxValue, false)]
    [InlineData(EntryKind.Configuration + 1, 1, 0, false)]
    public void An_entry_needs_a_kind_an_index_and_unless_it_founds_a_term(
        EntryKind kind, long term, long previous, bool isValid)
    {
        LogEntry[] entries = [new(new LogIndex(previous).Next, new(term), kind, ConfigurationCodec.Encode(_members))];
        var message = new Message(_one, new(2), new(1), 1, new AppendEntries(new(previous), default, default, entries));

        Assert.Equal(isValid, MessageCodec.TryRead(Body(MessageCodec.Write(_frames, message)), out _, out _));
    }

    [Theory]
    [InlineData("00", true)]
    [InlineData("8000", false)]
    [InlineData("80808080808080808001", true)]
    [InlineData("80808080808080808002", false)]
    [InlineData("8080808080808080808001", false)]
    public void A_stored_number_has_one_form_and_at_most_64_bits(string hex, bool isValid) => Assert.Equal(
        isValid, Record.Exception(() => new SpanReader(Convert.FromHexString(hex), "").Varint("")) is null);

    private static byte[] Body(ReadOnlySpan<byte> frame) => frame[Frame.HeaderBytes..].ToArray();

    private static void AssertRanges(MessageParser parser, byte[] body, Predicate<byte[]> isRead)
    {
        var message = parser.ParseFrom(body);
        foreach (var (owner, field) in FieldsOf(message))
        {
            var usual = field.Accessor.GetValue(owner);
            foreach (var (value, isValid) in EdgesOf(field))
            {
                field.Accessor.SetValue(owner, value);
                Assert.True(isValid == isRead(message.ToByteArray()), $"{field.FullName} = {value}");
                field.Accessor.SetValue(owner, usual);
            }
        }
    }

    private static IEnumerable<(IMessage Owner, FieldDescriptor Field)> FieldsOf(IMessage message) =>
        message.Descriptor.Fields.InFieldNumberOrder().SelectMany(field => field.Accessor.GetValue(message) switch
        {
            IMessage inner => FieldsOf(inner),
            IList list => list.OfType<IMessage>().SelectMany(FieldsOf),
            _ => [(message, field)],
        });

    private static (object Value, bool IsValid)[] EdgesOf(FieldDescriptor field) => (field.FieldType, field.Name) switch
    {
        (FieldType.Int32, _) when LeastOf(field) is { } least => [(least, true), (least - 1, false)],
        (FieldType.Int64, _) when LeastOf(field) is { } least => [((long)least, true), (least - 1L, false)],
        (FieldType.Enum, _) => [(-1, false), (field.EnumType.Values.Max(value => value.Number) + 1, false)],
        (_, "oldest_version") => [(3U, true), (4U, false), (uint.MaxValue, false)],
        (_, "cluster_id") => [("two\nlines", false)],
        (_, "address") =>
        [
            (new string('a', Member.MaxAddressBytes), true),
            (new string('a', Member.MaxAddressBytes + 1), false),
            ("two\nlines", false),
        ],
        _ => [],
    };

    private static int? LeastOf(FieldDescriptor field) => (field.ContainingType.Name, field.Name) switch
    {
        ("ServerStatus" or "MemberChange", "id") => 1,
        ("ServerStatus", "term" or "leader" or "commit" or "applied" or "configuration_index") => 0,
        ("Hello", "node_id" or "expected_node_id") or ("Reply", "revision") or ("Request", "time_ms" or "options") => 0,
        ("ReadSnapshot" or "TransferLeadership", _) => 0,
        _ => null,
    };
}
