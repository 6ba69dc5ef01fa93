using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>Moves one field of a valid message or record to the end of its range, or just beyond.</summary>
internal sealed class FormatDrill(Rig rig)
{
    private const int Rounds = 30;

    private static readonly NodeId _one = new(1);
    private static readonly Configuration _members =
        new([new Member(_one, "n1", MemberRole.Voter), new Member(new NodeId(2), "n2", MemberRole.Learner)]);

    private readonly FrameWriter _frames = new();
    private readonly KvStateMachine _store = new(new KvOptions());
    private readonly DamagedEncodings _damage = new(rig.Choose);

    public Task RunAsync()
    {
        for (var rounds = 0; rounds < Rounds; rounds++)
        {
            _damage.CheckNumbers();
            _damage.Check(_members);
            CheckMessages();
            CheckWrite();
            CheckCommand();
        }

        CheckShardMap();
        CheckText();
        return Task.CompletedTask;
    }

    /// <summary>The least number that a reader accepts; null if it accepts any.</summary>
    private static int? LeastOf(FieldDescriptor field) => (field.ContainingType.Name, field.Name) switch
    {
        ("ServerStatus" or "MemberChange", "id") => 1,
        ("ServerStatus", "term" or "leader" or "commit" or "applied" or "configuration_index") => 0,
        ("Hello", "node_id" or "expected_node_id") or ("Reply", "revision") or ("Request", "time_ms" or "options") => 0,
        ("ReadSnapshot" or "TransferLeadership", _) => 0,
        _ => null,
    };

    private static IEnumerable<(IMessage Owner, FieldDescriptor Field)> FieldsOf(IMessage message) =>
        message.Descriptor.Fields.InFieldNumberOrder().SelectMany(field => field.Accessor.GetValue(message) switch
        {
            IMessage inner => FieldsOf(inner),
            IList list => list.OfType<IMessage>().SelectMany(FieldsOf),
            _ => [(message, field)],
        });

    private static byte[] Body(ReadOnlySpan<byte> frame) => frame[Frame.HeaderBytes..].ToArray();

    private void CheckMessages()
    {
        var hello = new Hello(new(1, 3), "c", _one, _one, "n1", Founding: 1)
        {
            MemoryBytes = 1,
            Life = 1,
            IsSharded = true,
        };
        Check(Wire.Protocol.Hello.Parser.ParseFrom(Body(hello.Write(_frames))), body =>
            Hello.TryRead(body, out var read, out _) ? Body(read.Write(_frames)) : null);

        var request = rig.Any<AdministrationRequest>(
            new TransferRequest(_one), new SnapshotRequest(new(new(7), new(2)), 9, IsBackup: true),
            new MembershipRequest([new(MemberChangeKind.Move, _one, "n1")], WhenSettled: true) { Force = true });
        var encoded = Body(AdministrationCodec.Write(_frames, 1, request));
        Check(Wire.Protocol.Administration.Parser.ParseFrom(encoded), body =>
            AdministrationCodec.TryRead(body, out var read, out _)
                ? Body(AdministrationCodec.Write(_frames, 1, read))
                : null);

        var follower = new FollowerStatus(_one) { Refusal = rig.Any(null, "why"), HasLostData = rig.OneIn(2) };
        var status = new ServerStatus(_one, Role.Leader, new(5), _one, new(9), new(8), _members, new(1))
        {
            Followers = [follower with { SnapshotBytes = 3, SnapshotBytesReceived = 2 }],
            Refused = [new(_one, "n1", "why")],
            StartBytes = 3,
            StartBytesRead = 2,
            Connections = new(1, 2, 3),
        };
        var reply = new KvReply(KvStatus.Ok) { Server = status };
        ReplyCodec.TryRead(Body(ReplyCodec.Write(_frames, 1, reply)), out var received, out _);
        rig.Equal("the status of a follower", received?.Server?.Followers.Single(), status.Followers[0]);
        Check(Wire.Protocol.Reply.Parser.ParseFrom(Body(ReplyCodec.Write(_frames, 1, reply))), body =>
            ReplyCodec.TryRead(body, out var read, out _) ? Body(ReplyCodec.Write(_frames, 1, read)) : null);

        var watch = LabCluster.Command(KvRequest.Watch(KvScan.Of("k"), 1, Rig.Moment));
        Check(Wire.Protocol.Command.Parser.ParseFrom(Encode(watch)), body =>
            CommandCodec.Read(body, int.MaxValue, out var read) is null ? Encode(read!) : null);

        byte[]? Encode(KvCommand command) =>
            CommandCodec.TryWrite(_frames, 1, command, out var frame, out _) ? Body(frame) : null;
    }

    private void Check(IMessage message, Func<byte[], byte[]?> encodeAgain)
    {
        // A reader that accepts a damaged message must also accept its own encoding of it.
        if (encodeAgain(_damage.Damage(message.ToByteArray())) is { } passed)
            rig.Require(encodeAgain(passed)?.SequenceEqual(passed) == true, $"{Convert.ToHexString(passed)} changes");

        var isValid = rig.OneIn(3);
        var edges =
            FieldsOf(message).Select(each => (each.Owner, each.Field, Value: EdgeOf(each.Field, isValid)));
        var (owner, field, value) = rig.Any([.. edges.Where(edge => edge.Value is not null)]);
        field.Accessor.SetValue(owner, value);
        var found = encodeAgain(message.ToByteArray()) is { } again ? message.Descriptor.Parser.ParseFrom(again) : null;
        rig.Equal($"a message with {field.FullName} = {value}", found, isValid ? message : null);
    }

    /// <summary>The last valid value of a field, or the first wrong one; null if the field has no range.</summary>
    private object? EdgeOf(FieldDescriptor field, bool isValid) => (field.FieldType, field.Name) switch
    {
        // A client only shows this text.
        _ when field.ContainingType.Name == nameof(RefusedServer) => null,
        (FieldType.Int32, _) => LeastOf(field) - (isValid ? 0 : 1),
        (FieldType.Int64, _) => (long?)LeastOf(field) - (isValid ? 0 : 1),
        (FieldType.Enum, _) when !isValid => rig.Any(-1, field.EnumType.Values[^1].Number + 1),
        (_, "oldest_version") => isValid ? 3U : rig.Any(4U, uint.MaxValue),
        (_, "address" or "cluster_id") when !isValid && rig.OneIn(2) => "two\nlines",
        (_, "address") => new string('a', Member.MaxAddressBytes + (isValid ? 0 : 1)),
        _ => null,
    };

    /// <summary>A leader must propose exactly the commands that every replica can decode.</summary>
    private void CheckCommand()
    {
        var excess = rig.Below(2);
        var limits = new KvLimits
        {
            MaxPendingPerSession = 3,
            SessionTimeout = rig.Any(Rig.Ms(1), KvLimits.LongestSessionTimeout),
        };
        var nested = KvRequest.Get("k");
        for (var depth = 0; depth < KvTransaction.MaxDepth + excess; depth++)
            nested = KvRequest.Transact(rig.OneIn(2) ? new([], [nested], []) : new([], [], [nested]));
        var compare = KvCompare.Of("k", Enum.GetValues<KvTarget>()[^1], Enum.GetValues<KvRelation>()[^1], 1);
        compare = rig.Any(
            compare with { Target = compare.Target + (byte)excess },
            compare with { Relation = compare.Relation + (byte)excess });
        var get = LabCluster.Command(KvRequest.Get("k")) with { Limits = limits };
        var command = rig.Any(
            get with { Request = nested }, get with { Request = KvRequest.Transact(new([compare], [], [])) },
            get with { Request = KvRequest.GrantLease(KvLimits.LongestLease + Rig.Ms(excess)) },
            get with { FirstUnacknowledged = new((ulong)(1 - excess)) });
        rig.Equal($"whether a leader accepts {command.Operation}", limits.Check.Of(command) is null, excess == 0);
        rig.Equal(
            $"whether a replica reads {command.Operation}",
            _store.WhyUnreadable(KvCommandCodec.Encode(command)) is null,
            excess == 0);
        var ahead = get with { RequestId = new((ulong)(limits.MaxPendingPerSession + excess)) };
        rig.Equal("whether a leader accepts a request far ahead", limits.Check.Of(ahead) is null, excess == 0);
    }

    /// <summary>The log is in term 2 with a vote for n1, has a snapshot at index 2, and ends at 4.</summary>
    private void CheckWrite()
    {
        var log = new LogSummary(new HardState(new Term(2), _one), new SnapshotId(new(2), new(1)), new LogIndex(4));
        var term = 1 + rig.Below(3);
        var index = 1 + rig.Below(6);
        var other = 1 + rig.Below(3);
        LogEntry[] entries =
        [
            new(new(index), new(term), EntryKind.NoOp, default),
            new(new(index + 1), new(other), EntryKind.Command, new byte[1]),
        ];
        var kind = rig.Any(Enum.GetValues<StorageWriteKind>());
        var write = new StorageWrite(0, kind)
        {
            HardState = new HardState(new Term(term), new NodeId(other - 1)),
            Entries = entries,
            Snapshot = new SnapshotId(new(index), new(term)),
            CompactThrough = new LogIndex(other),
        };
        var isValid = kind switch
        {
            StorageWriteKind.HardState => term > 2 || write.HardState == log.HardState,
            StorageWriteKind.Append => index is > 2 and <= 5 && term <= other && other <= 2,
            StorageWriteKind.Reset => index >= 2 && term <= 2,
            _ => index is >= 2 and <= 4 && term <= 2 && other <= index,
        };
        rig.Equal(
            $"whether a {kind} at {index}, {term} and {other} fits the log", log.Objection(write) is null, isValid);
        _damage.Check("a record", Encode(GroupId.First, write), bytes =>
        {
            ReadOnlySpan<byte> rest = bytes;
            return RecordCodec.TryDecode(ref rest, out var group, out var read)
                ? [.. Encode(group, read), .. rest]
                : null;
        });

        static byte[] Encode(GroupId group, StorageWrite write)
        {
            var buffer = new BatchBuffer();
            RecordCodec.Encode(group, write, buffer);
            return buffer.Written.ToArray();
        }
    }

    /// <summary>Only a run with a trace describes its frames.</summary>
    private void CheckText()
    {
        var vote = new Message(_one, new NodeId(2), new Term(1), 1, new VoteReply(true));
        byte[] frames =
        [
            .. Hello.WriteWelcome(new FrameWriter(), version: 1),
            .. AdministrationCodec.Write(new FrameWriter(), 1, new StatusRequest()),
            .. ReplyCodec.Write(new FrameWriter(), 2, new KvReply(KvStatus.Busy)),
            .. ReplyCodec.WriteRejection(new FrameWriter(), 3, "why"),
            .. MessageCodec.Write(new FrameWriter(), vote),
        ];
        var expected = $"HelloReply; #1 service 2; #2 Busy; #3 rejected; {vote}";
        rig.Equal("the text of some frames", FrameText.Describe(frames), expected);
    }

    private void CheckShardMap()
    {
        var node = new ShardNode(1, "n1");
        var map = new ShardMap(1, [node], [[1]]);
        ShardMap[] wrong =
        [
            map with { Nodes = [] }, map with { Shards = [] }, map with { Shards = [[]] },
            map with { Nodes = [node, node] },
            map with { Nodes = [node with { Id = 0 }] }, map with { Nodes = [node with { Address = " " }] },
        ];
        rig.Equal(
            "a wrong map of shards",
            wrong.Select(each => ShardMap.Decode(each.Encode())).FirstOrDefault(read => read is not null),
            null);
    }
}
