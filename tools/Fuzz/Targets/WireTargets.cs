using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Wire;

namespace RaftKv.Fuzz.Targets;

/// <summary>The bodies of frames.</summary>
internal static class WireTargets
{
    private static readonly NodeId _one = new(1);
    private static readonly NodeId _two = new(2);

    public static Target Hello() => new CodecTarget<Hello>(
        "hello",
        [
            new(ProtocolVersions.Supported, "raftkv", NodeId.None, _one),
            new(ProtocolVersions.Supported, "raftkv", _one, _two, "host:7001", 0xF00D),
        ],
        Wire.Hello.TryRead,
        hello => Body(hello.Write(new FrameWriter())));

    public static Target HelloReply() => new CodecTarget<string?>(
        "hello-reply", [null, "another cluster"],
        static (bytes, out refusal, out error) => Wire.Hello.TryReadReply(bytes, out _, out refusal, out error),
        refusal => Body(refusal is null
            ? Wire.Hello.WriteWelcome(new FrameWriter(), 1)
            : Wire.Hello.WriteRefusal(new FrameWriter(), refusal)));

    public static Target Command() => new CodecTarget<KvCommand>(
        "command",
        SampleValues.Commands.Append(
            new(KvRequest.Get("key"), new(1), new(1), new(1)) { Consistency = ReadConsistency.Lease }),
        static (bytes, out command, out error) => CommandCodec.TryRead(
            bytes, KvLimits.Default.MaxTransactionOperations, out command, out error),
        command => CommandCodec.TryWrite(new FrameWriter(), 1, command, out var frame, out var problem)
            ? Body(frame)
            : throw new BrokenPromiseException(problem))
    {
        Use = KvUse.Serve,
    };

    public static Target Administration() => new CodecTarget<AdministrationRequest>(
        "administration",
        [
            new TransferRequest(_two),
            new StatusRequest(),
            new SnapshotRequest(new SnapshotId(new(7), new(2)), 9),
            new MembershipRequest([], true),
            new MembershipRequest(
                [
                    .. Enum.GetValues<MemberChangeKind>()
                        .Select(kind => new MemberChange(kind, _two, "host:7002")),
                ],
                false),
        ],
        AdministrationCodec.TryRead,
        request => Body(AdministrationCodec.Write(new FrameWriter(), 1, request)));

    public static Target Message() => new CodecTarget<Message>(
        "message", Messages(), MessageCodec.TryRead, message => Body(MessageCodec.Write(new FrameWriter(), message)));

    public static Target Reply() => new CodecTarget<KvReply>(
        "reply", Replies(), ReplyCodec.TryRead, reply => Body(ReplyCodec.Write(new FrameWriter(), 1, reply)))
    {
        // An empty result takes 2 bytes and becomes two objects. The number of results is limited instead.
        MemoryFactor = 200,
    };

    public static Target Rejection() => new CodecTarget<RequestRejection>(
        "rejection", [new("no such group"), new("the server is busy", IsTemporary: true)], ReplyCodec.TryReadRejection,
        rejection => Body(ReplyCodec.WriteRejection(new FrameWriter(), 1, rejection)));

    public static Target Progress() => new CodecTarget<ProgressReport>(
        "progress", [new(9, [3, 4, 9], [5]), new(null, [], [1])], ProgressReport.TryRead,
        report => Body(report.Write(new FrameWriter())));

    private static byte[] Body(ReadOnlySpan<byte> frame) => frame[Frame.HeaderBytes..].ToArray();

    private static IEnumerable<Message> Messages()
    {
        var (term, last) = (new Term(5), new LogIndex(9));
        var members = SampleValues.Configurations[1];
        LogEntry[] entries =
        [
            new(new(10), term, EntryKind.Command, SampleValues.Bytes("command")),
            new(new(11), term, EntryKind.NoOp, default),
            new(new(12), term, EntryKind.Configuration, ConfigurationCodec.Encode(members)),
        ];
        var snapshot = new SnapshotId(last, term);
        yield return new(_two, _one, term, 1, new RequestVote(last, term, true));
        yield return new(_two, _one, term, 2, new VoteReply(true));
        yield return new(_two, _one, term, 3, new AppendEntries(last, term, new(8), entries, 4));
        yield return new(_two, _one, term, 3, new AppendEntries(last, term, last, default, 4));
        yield return new(_two, _one, term, 4, new AppendReply(true, last, default, 4, false));
        yield return new(_two, _one, term, 5, new AppendReply(false, last, term, 4, true));
        yield return new(
            _two, _one, term, 6, new InstallSnapshot(snapshot, 5, 100, SampleValues.Bytes("piece"), members));
        yield return new(_two, _one, term, 7, new SnapshotReply(snapshot, 50, true));
        yield return new(_two, _one, term, 8, new PreVote(last, term));
        yield return new(_two, _one, term, 9, new PreVoteReply(true));
        yield return new(_two, _one, term, 10, default(TimeoutNow));
        yield return new(_two, _one, term, 11, new ReadIndex(true));
        yield return new(_two, _one, term, 12, new ReadIndexReply(last));
    }

    private static IEnumerable<KvReply> Replies()
    {
        ReadOnlyMemory<byte> value = SampleValues.Bytes("value");
        var found = new KvResult(KvStatus.Ok, value) { Revision = 5, Succeeded = true };
        yield return new(found);
        yield return new(KvStatus.NotLeader, "no", "host:7001", new KvMembers(3, ["host:7001", "host:7002"]));
        yield return new(KvResult.Rejected("the key is empty"));
        yield return new(found with { IsStale = true, Page = new KvPage([new("key", value), new("l", value)], "m") });
        yield return new(found with { Results = [found, KvResult.Applied(6)] });
        yield return new(found with { Session = new KvSession(new(9), TimeSpan.FromMinutes(1)) });
        yield return new(KvStatus.Ok)
        {
            Server = new ServerStatus(
                _one, Role.Leader, new(5), _one, new(9), new(9), SampleValues.Configurations[2], new(1)),
        };
    }
}
