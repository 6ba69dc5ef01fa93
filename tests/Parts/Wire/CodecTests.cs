using System.Runtime.InteropServices;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.KeyValue;
using RaftKv.Wire;
using Xunit;
using Protocol = RaftKv.Wire.Protocol;

namespace RaftKv.Parts.Wire;

[Properties(Arbitrary = [typeof(WireRecords)], MaxTest = 300)]
public class CodecTests
{
    [Property]
    public void A_message_between_servers_survives_encoding(Message message)
    {
        Assert.True(MessageCodec.TryRead(Body(MessageCodec.Write(new FrameWriter(), message)), out var read, out _));
        Assert.Equal(Describe(message), Describe(read));
    }

    [Fact]
    public void Short_entries_of_a_message_share_small_arrays()
    {
        var entries = Enumerable.Range(1, 200).Select(number => new LogEntry(
            new(number), new(1), EntryKind.Command,
            Enumerable.Repeat((byte)number, number % 50 == 0 ? 5_000 : number).ToArray())).ToArray();
        var message = new Message(new(1), new(2), new(1), 1, new AppendEntries(new(0), new(0), new(0), entries, 1));

        Assert.True(MessageCodec.TryRead(Body(MessageCodec.Write(new FrameWriter(), message)), out var read, out _));

        var data = read.AppendEntries.Entries.ToArray().Select(entry => entry.Data).ToArray();
        Assert.Equal(entries.Select(entry => entry.Data.ToArray()), data.Select(bytes => bytes.ToArray()));
        var shared = data.Where(bytes => bytes.Length < 5_000)
            .Select(bytes => MemoryMarshal.TryGetArray(bytes, out var part) ? part.Array! : []).Distinct().ToArray();
        Assert.InRange(shared.Length, 5, 6);
        Assert.All(shared, array => Assert.InRange(array.Length, 1, 4096));
    }

    [Property]
    public void Our_encoder_writes_the_same_bytes_as_protobuf(Message message)
    {
        var body = Body(MessageCodec.Write(new FrameWriter(), message));
        Assert.Equal(Protocol.PeerMessage.Parser.ParseFrom(body).ToByteArray(), body);
    }

    [Property]
    public void A_message_with_an_unknown_field_is_refused(Message message)
    {
        var body = Body(MessageCodec.Write(new FrameWriter(), message));
        Assert.False(MessageCodec.TryRead([.. body, 0x78, 1], out _, out var error));
        Assert.Contains("newer protocol version", error, StringComparison.Ordinal);
    }

    [Property(MaxTest = 3000)]
    public void Our_decoder_reads_a_damaged_message_like_protobuf_or_refuses_it(
        Message message, NonNegativeInt at, byte damage)
    {
        var body = Body(MessageCodec.Write(new FrameWriter(), message));
        body[at.Get % body.Length] ^= damage;
        if (!MessageCodec.TryRead(body, out var read, out _))
            return;
        var parsed = Protocol.PeerMessage.Parser.ParseFrom(body);
        Assert.True(MessageCodec.TryRead(parsed.ToByteArray(), out var other, out _));
        Assert.Equal(Describe(other), Describe(read));
    }

    [Property]
    public void A_command_survives_encoding(KvCommand command)
    {
        var body = Body(WireOperations.Request(command));
        Assert.True(CommandCodec.TryRead(body, int.MaxValue, out var read, out _));
        Assert.Equal(KvCommandCodec.Encode(command), KvCommandCodec.Encode(read));
    }

    [Property]
    public void A_reply_survives_encoding(KvReply reply)
    {
        Assert.True(ReplyCodec.TryRead(Body(ReplyCodec.Write(new FrameWriter(), 1, reply)), out var read, out _));
        Assert.Equal(reply.LeaderAddress, read.LeaderAddress);
        Assert.Equal(reply.Detail, read.Detail);
        Assert.Equal(KvResultCodec.Encode(reply.Result), KvResultCodec.Encode(read.Result));
        Assert.Equal(reply.Result.Session, read.Result.Session);
        Assert.Equal(reply.Result.Page?.Next, read.Result.Page?.Next);
        Assert.Equal(Describe(reply.Result.Page), Describe(read.Result.Page));
    }

    [Property]
    public bool A_transfer_request_survives_encoding(NonNegativeInt successor)
    {
        var request = new TransferRequest(new NodeId(successor.Get));
        var body = Body(AdministrationCodec.Write(new FrameWriter(), 1, request));
        return AdministrationCodec.TryRead(body, out var read, out _) && read == request;
    }

    [Property]
    public bool A_snapshot_request_survives_encoding(NonNegativeInt index, NonNegativeInt term, NonNegativeInt offset)
    {
        var request = new SnapshotRequest(new SnapshotId(new(index.Get), new(term.Get)), offset.Get);
        var body = Body(AdministrationCodec.Write(new FrameWriter(), 1, request));
        return AdministrationCodec.TryRead(body, out var read, out _) && read == request;
    }

    [Property]
    public void A_status_request_and_its_reply_survive_encoding(
        PositiveInt id, NonNegativeInt leader, NonNegativeInt term, NonNegativeInt index)
    {
        var body = Body(AdministrationCodec.Write(new FrameWriter(), 1, new StatusRequest()));
        Assert.True(AdministrationCodec.TryRead(body, out var asked, out _));
        Assert.IsType<StatusRequest>(asked);

        var members = new Configuration([new Member(new NodeId(id.Get), "n:1", MemberRole.Learner)]);
        foreach (var configuration in (Configuration[])[members, Configuration.Empty])
        {
            var status = new ServerStatus(
                new NodeId(id.Get), (Role)(1 + (id.Get % 4)), new Term(term.Get), new NodeId(leader.Get),
                new LogIndex(index.Get), new LogIndex(index.Get / 2), configuration, new LogIndex(index.Get / 3))
            {
                Followers =
                [
                    new(new NodeId(id.Get)) { Silence = TimeSpan.FromMilliseconds(index.Get), HasLostData = true },
                    new(new NodeId(7)) { SnapshotBytesReceived = term.Get, SnapshotBytes = 9, Refusal = "no" },
                    new(new NodeId(8)) { RepeatsSnapshots = true },
                ],
                Refused = [new(new NodeId(8), "h:1", "why")],
                Hashes = [new(new LogIndex(index.Get), (ulong)term.Get)],
                StoreBytes = index.Get,
                MaxStoreBytes = term.Get,
                IsStarting = index.Get % 2 == 0,
                StartBytesRead = term.Get,
                StartBytes = index.Get,
                Sessions = 9,
                MaxSessions = 10,
                Faults = ["a fault"],
                Warnings = ["a warning", "another"],
                Condition = MemberCondition.Stuck,
                ConditionRemarks = ["it is stuck"],
                ShardMemoryBytes = 35,
                NodeMemoryBytes = 36,
                Groups = (39, 38),
                IsShortOfMemory = true,
                HasLostFiles = true,
            };
            var reply = new KvReply(KvStatus.Ok) { Server = status };
            Assert.True(ReplyCodec.TryRead(Body(ReplyCodec.Write(new FrameWriter(), 1, reply)), out var read, out _));
            Assert.Equal(status.Followers, read.Server!.Followers);
            Assert.Equal(status.Refused, read.Server.Refused);
            Assert.Equal(status.Hashes, read.Server.Hashes);
            Assert.Equal(status.Faults, read.Server.Faults);
            Assert.Equal(status.Warnings, read.Server.Warnings);
            Assert.Equal(status.ConditionRemarks, read.Server.ConditionRemarks);
            Assert.Equal(WithoutLists(status), WithoutLists(read.Server));
        }

        static ServerStatus WithoutLists(ServerStatus all) =>
            all with { Followers = [], Refused = [], Hashes = [], Faults = [], Warnings = [], ConditionRemarks = [] };
    }

    [Theory]
    [InlineData(0, Role.Leader, 0, "server 0")]
    [InlineData(1, (Role)0, 0, "role 0")]
    [InlineData(1, (Role)5, 0, "role 5")]
    [InlineData(1, Role.Leader, -1, "negative")]
    public void A_status_without_a_server_is_refused(int id, Role role, int index, string problem)
    {
        var reply = new KvReply(KvStatus.Ok)
        {
            Server = new ServerStatus(
                new NodeId(id), role, default, default, new LogIndex(index), default, Configuration.Empty, default),
        };
        Assert.False(ReplyCodec.TryRead(Body(ReplyCodec.Write(new FrameWriter(), 1, reply)), out _, out var error));
        Assert.Contains(problem, error, StringComparison.Ordinal);
    }

    [Fact]
    public void An_absent_value_differs_from_an_empty_one()
    {
        var absent = new KvReply(KvStatus.Ok);
        var empty = new KvReply(new KvResult(KvStatus.Ok, ReadOnlyMemory<byte>.Empty));
        Assert.True(ReplyCodec.TryRead(Body(ReplyCodec.Write(new FrameWriter(), 1, absent)), out var first, out _));
        Assert.True(ReplyCodec.TryRead(Body(ReplyCodec.Write(new FrameWriter(), 1, empty)), out var second, out _));
        Assert.Null(first.Value);
        Assert.Equal(0, second.Value!.Value.Length);
    }

    [Fact]
    public void An_empty_body_is_refused()
    {
        Assert.False(ReplyCodec.TryRead([], out _, out var reply));
        Assert.False(CommandCodec.TryRead([], 1, out _, out var command));
        Assert.False(MessageCodec.TryRead([], out _, out var message));
        Assert.All([reply, command, message], error => Assert.NotEmpty(error!));
    }

    [Property]
    public void Random_bytes_never_break_the_decoder(byte[] bytes) => ReadAll(bytes);

    [Property]
    public void A_damaged_message_never_breaks_the_decoder(Message message, NonNegativeInt at, byte damage)
    {
        var body = Body(MessageCodec.Write(new FrameWriter(), message));
        body[at.Get % body.Length] ^= damage;
        ReadAll(body);
        ReadAll(body.AsSpan(0, at.Get % body.Length));
    }

    [Fact]
    public void A_key_that_protobuf_cannot_encode_is_refused() =>
        Assert.ThrowsAny<ArgumentException>(() => WireOperations.Request(
            new KvCommand(KvRequest.Get("a\ud800"), default, default, default)));

    [Fact]
    public void Impossible_numbers_are_refused()
    {
        Assert.NotNull(WhyRefused(new Protocol.PeerMessage { From = 0, To = 1, VoteReply = new() }));
        Assert.NotNull(WhyRefused(new Protocol.PeerMessage { From = 1, To = 2, Term = -1, VoteReply = new() }));
        Assert.NotNull(WhyRefused(new Protocol.PeerMessage { From = 1, To = 2, Term = 1 }));
        Assert.NotNull(WhyRefused(new() { From = 1, To = 2, AppendEntries = new() { PrevIndex = -1 } }));
        Assert.NotNull(WhyRefused(
            new() { From = 1, To = 2, AppendEntries = new() { PrevIndex = long.MaxValue, Entries = { Entry(1) } } }));
        Assert.NotNull(WhyRefused(new() { From = 1, To = 2, AppendEntries = new() { Entries = { Entry(0) } } }));
        Assert.Null(WhyRefused(new() { From = 1, To = 2, AppendEntries = new() { Entries = { Entry(1) } } }));
        var broken = Entry(1);
        broken.Kind = Protocol.Entry.Types.Kind.Configuration;
        Assert.NotNull(WhyRefused(new() { From = 1, To = 2, AppendEntries = new() { Entries = { broken } } }));
        var strange = Entry(1);
        strange.Kind = (Protocol.Entry.Types.Kind)(256 + (int)EntryKind.NoOp);
        Assert.NotNull(WhyRefused(new() { From = 1, To = 2, AppendEntries = new() { Entries = { strange } } }));
    }

    [Theory]
    [InlineData(0, 4, 1, true, true)]
    [InlineData(3, 4, 1, true, true)]
    [InlineData(4, 4, 1, true, false)]
    [InlineData(5, 4, 0, true, false)]
    [InlineData(-1, 4, 1, true, false)]
    [InlineData(0, long.MinValue, 1, true, false)]
    [InlineData(0, 4, 1, false, false)]
    public void An_invalid_snapshot_chunk_is_refused(long offset, long total, int bytes, bool names, bool isRight)
    {
        var piece = new Protocol.InstallSnapshot
        {
            Offset = offset,
            TotalBytes = total,
            Data = ByteString.CopyFrom(new byte[bytes]),
            Configuration = names
                ? ByteString.CopyFrom(ConfigurationCodec.Encode(Configuration.Empty))
                : ByteString.Empty,
        };
        Assert.Equal(isRight, WhyRefused(new() { From = 1, To = 2, InstallSnapshot = piece }) is null);
    }

    [Fact]
    public void A_request_with_a_field_of_another_operation_is_refused()
    {
        Assert.NotNull(WhyNoCommand(new Protocol.Command { RequestId = 1 }));
        Assert.NotNull(WhyNoCommand(Asking(new() { Operation = KvOperation.Get.OnTheWire(), Scan = new() })));
        Assert.NotNull(WhyNoCommand(Asking(new() { Operation = KvOperation.Scan.OnTheWire() })));
        Assert.NotNull(WhyNoCommand(Asking(new() { Operation = KvOperation.Transaction.OnTheWire() })));
        Assert.NotNull(WhyNoCommand(
            Asking(new() { Operation = KvOperation.Put.OnTheWire(), Expected = ByteString.Empty })));
        Assert.NotNull(WhyNoCommand(Asking(new() { Operation = (Protocol.Request.Types.Operation)99 })));
        Assert.NotNull(WhyNoCommand(
            new Protocol.Command
            {
                Request = new() { Operation = KvOperation.Get.OnTheWire(), Key = ByteString.CopyFromUtf8("k") },
                RequestId = 1,
                FirstUnacknowledged = 2,
            }));
        Assert.Null(WhyNoCommand(
            Asking(new() { Operation = KvOperation.Get.OnTheWire(), Key = ByteString.CopyFromUtf8("k") })));
    }

    [Fact]
    public void Transactions_can_be_nested_up_to_a_limit()
    {
        var request = KvRequest.Get("k");
        for (var depth = 1; depth <= KvTransaction.MaxDepth; depth++)
            request = KvRequest.Transact(new([], [request], []));

        Assert.Null(WhyNoCommand(Asking(RequestCodec.ToProtocol(request))));
        Assert.Equal(
            "transactions are nested more than 16 deep",
            WhyNoCommand(Asking(RequestCodec.ToProtocol(KvRequest.Transact(new([], [request], []))))));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(ulong.MaxValue, false)]
    public void A_session_with_an_impossible_time_out_is_refused(ulong timeoutMs, bool good)
    {
        var reply = new Protocol.Reply
        {
            Status = Protocol.Reply.Types.Status.Ok,
            Session = new() { TimeoutMs = timeoutMs },
        };

        Assert.Equal(good, ReplyCodec.TryRead(reply.ToByteArray(), out _, out _));
    }

    private static Protocol.Command Asking(Protocol.Request request) =>
        new() { Request = request, RequestId = 1, FirstUnacknowledged = 1 };

    private static string? WhyNoCommand(Protocol.Command command) =>
        CommandCodec.TryRead(command.ToByteArray(), 9, out _, out var error) ? null : error;

    private static string? Describe(KvPage? page) => page is null ? null : string.Join(
        ' ', page.Items.Select(item => $"{item.Key}={Convert.ToHexString(item.Value.Span)}"));

    private static Protocol.Entry Entry(long term) =>
        new() { Term = term, Kind = Protocol.Entry.Types.Kind.NoOp };

    private static string? WhyRefused(Protocol.PeerMessage message) =>
        MessageCodec.TryRead(message.ToByteArray(), out _, out var error) ? null : error;

    private static void ReadAll(ReadOnlySpan<byte> body)
    {
        Assert.Equal(MessageCodec.TryRead(body, out _, out var error), error is null);
        Assert.Equal(CommandCodec.TryRead(body, 9, out _, out error), error is null);
        Assert.Equal(AdministrationCodec.TryRead(body, out _, out error), error is null);
        Assert.Equal(ReplyCodec.TryRead(body, out _, out error), error is null);
        Assert.Equal(ReplyCodec.TryReadRejection(body, out _, out error), error is null);
        Assert.Equal(Hello.TryRead(body, out _, out error), error is null);
        Assert.Equal(Hello.TryReadReply(body, out _, out _, out error), error is null);
    }

    private static byte[] Body(ReadOnlySpan<byte> frame) => frame[Frame.HeaderBytes..].ToArray();

    /// <summary>The message as text, to compare messages. Memory would be compared by reference.</summary>
    private static string Describe(Message message) => message.Kind switch
    {
        MessageKind.AppendEntries => $"{message} " + string.Join(' ', message.AppendEntries.Entries.ToArray()
            .Select(entry => $"{entry} {Convert.ToHexString(entry.Data.Span)}")),
        MessageKind.InstallSnapshot => $"{message} {Convert.ToHexString(message.InstallSnapshot.Data.Span)}",
        _ => message.ToString(),
    };
}
