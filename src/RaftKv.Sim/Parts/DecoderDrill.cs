using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives the decoders what only a faulty sender or a newer release makes. Protobuf's own parser says what a message
/// means, so our faster readers must agree with it or refuse.
/// </summary>
internal sealed class DecoderDrill(Rig rig)
{
    private static readonly KvScan _range = new() { Prefix = "p", From = "a", To = "z" };

    private readonly FrameWriter _frames = new();
    private readonly DamagedEncodings _damage = new(rig.Choose);

    public Task RunAsync()
    {
        for (var rounds = 0; rounds < 12; rounds++)
        {
            var command = LabCluster.Command(DrawRequest());
            CheckStored(command with { Limits = new KvLimits { HasEtcdRules = rig.OneIn(2) } });
            CheckLimits(command);
            CheckSent(command);
            CheckEntry();
            CheckMessage();
            CheckPiece();
            CheckNumber();
        }

        CheckNesting();
        CheckCounts();
        CheckReplies();
        return Task.CompletedTask;
    }

    private KvRequest DrawRequest()
    {
        var compare = KvCompare.Of("k", KvTarget.Lease, KvRelation.Less, 1) with { Range = _range };
        var part = rig.Any(
            KvRequest.Put("k", "v"), KvRequest.Put("k", "v") with { Lease = -1, ReturnPrevious = true },
            KvRequest.Append("k", "v"), KvRequest.DeleteRange(_range),
            KvRequest.Scan(_range with { Revision = 1, CountOnly = true }));
        return rig.Any(
            part, KvRequest.Transact(new([compare], [part], [part])),
            KvRequest.RevokeLease(1) with { Forbidden = [_range] },
            new KvAlarm(KvAlarmKind.Corrupt, 1).ToRequest(isRaised: true),
            KvRequest.CompareAndSwap("k", new byte[1], default));
    }

    /// <summary>A follower's quick check must refuse exactly what it could not apply.</summary>
    private void CheckStored(KvCommand command)
    {
        var bytes = KvCommandCodec.Encode(command);
        var hasRules = command.Limits.HasEtcdRules
            && command.Operation is KvOperation.Transaction or KvOperation.DeleteRange;
        rig.Equal("whether a command has etcd's rules", KvCommandCodec.Decode(bytes).Limits.HasEtcdRules, hasRules);
        _damage.Check(command);
        byte[][] wrong = [_damage.Damage(bytes), [(byte)(2 + rig.Below(7)), .. bytes[1..]]];
        foreach (var damaged in wrong)
        {
            var again = damaged;
            var refusal = Rig.FailureOf(() => again = KvCommandCodec.Encode(KvCommandCodec.Decode(damaged)));
            rig.Require(
                refusal is null or InvalidDataException && again.SequenceEqual(damaged),
                $"{Convert.ToHexString(damaged)} is misread");
            rig.Equal("the quick check", Rig.FailureOf(() => KvCommandCodec.Check(damaged))?.Message, refusal?.Message);
        }
    }

    /// <summary>All releases must expect the same limits after a request.</summary>
    private void CheckLimits(KvCommand command)
    {
        var quota = new KvLimits { MaxStoreBytes = 1 };
        var ofWrites = quota with { MaxValueBytes = 0, MaxTransactionBytes = 1 };
        var expected = command.Request switch
        {
            { Operation: KvOperation.Transaction or KvOperation.DeleteRange } or { ReturnPrevious: true } => ofWrites,
            { Operation: KvOperation.Put or KvOperation.CompareAndSwap } => quota,
            { Operation: KvOperation.Append } => quota with { MaxValueBytes = 0 },
            _ => KvLimits.Default,
        };
        var stored = KvCommandCodec.Decode(KvCommandCodec.Encode(command with { Limits = ofWrites }));
        rig.Equal($"the stored limits of {command.Request}", stored.Limits, expected);
    }

    private void CheckSent(KvCommand command)
    {
        Encodings.Check(command, new KvResult(KvStatus.Ok));
        var intact = RequestCodec.ToProtocol(command.Request).ToByteArray();
        for (var copies = 0; copies < 20; copies++)
        {
            var damaged = _damage.Damage(intact);
            if (!RequestCodec.TryRead(damaged, int.MaxValue, out var read, out _))
                continue;
            var parsed = Wire.Protocol.Request.Parser.ParseFrom(damaged);
            var known = Wire.Protocol.Request.Parser.WithDiscardUnknownFields(true).ParseFrom(damaged);
            var found = RequestCodec.ToProtocol(read);
            var isSame = found.Operation == parsed.Operation && Equals(found.Scan, parsed.Scan)
                && found.HasExpected == parsed.HasExpected && found.Options == parsed.Options
                && (found.Transaction is null) == (parsed.Transaction is null)
                && found.Forbidden.Equals(parsed.Forbidden);
            rig.Require(isSame && known.Equals(parsed), $"{Convert.ToHexString(damaged)} is misread");
        }
    }

    /// <summary>Only the founders' entry has no term.</summary>
    private void CheckEntry()
    {
        var kind = (EntryKind)rig.Below((int)EntryKind.Configuration + 2);
        var term = rig.Any(-1, 0, 1, 1);
        var hasMembers = !rig.OneIn(4);
        var data = hasMembers ? ConfigurationCodec.Encode(new LabCluster(rig, 1).Founders) : [0];
        var previous = new LogIndex(rig.Any(0, long.MaxValue - 1, long.MaxValue - 1, long.MaxValue));
        LogEntry[] entries = [new(previous.Next, new Term(term), kind, data)];
        var message = new Message(new(1), new(2), new(1), 1, new AppendEntries(previous, default, default, entries, 1));
        var body = MessageCodec.Write(_frames, message)[Frame.HeaderBytes..];
        var isValid = kind == EntryKind.Configuration ? term >= 0 && hasMembers : term > 0 && Enum.IsDefined(kind);
        rig.Equal(
            $"whether a {kind} of term {term} may follow {previous}", MessageCodec.TryRead(body, out _, out _),
            isValid && previous.Value < long.MaxValue);
    }

    /// <summary>A server must not take a message with a field that it does not know.</summary>
    private void CheckMessage()
    {
        var snapshot = new SnapshotId(new(5), new(2));
        LogEntry[] entries = [new(snapshot.Index.Next, snapshot.Term, EntryKind.Command, new byte[1])];
        var message = rig.Any<Message>(
            new(new(1), new(2), new(3), 4, new AppendEntries(snapshot.Index, snapshot.Term, new(1), entries, 1)),
            new(new(1), new(2), new(3), 4, new AppendReply(true, snapshot.Index, snapshot.Term, 1, true)),
            new(new(1), new(2), new(3), 4, new InstallSnapshot(snapshot, 1, 2, new byte[1])));
        var intact = MessageCodec.Write(_frames, message)[Frame.HeaderBytes..].ToArray();
        var parser = Wire.Protocol.PeerMessage.Parser;
        for (var copies = 0; copies < 20; copies++)
        {
            var damaged = _damage.Damage(intact);
            if (!MessageCodec.TryRead(damaged, out var read, out _))
                continue;
            var again = parser.ParseFrom(MessageCodec.Write(_frames, read)[Frame.HeaderBytes..]);
            rig.Require(again.Equals(parser.ParseFrom(damaged)), $"{Convert.ToHexString(damaged)} is misread");
        }
    }

    /// <summary>A server counts the items of a list before it takes memory for them.</summary>
    private void CheckCounts()
    {
        var excess = rig.Below(2);
        var change = new MemberChange(MemberChangeKind.Remove, new NodeId(1));
        var changes = Enumerable.Repeat(change, (2 * Configuration.MaxMembers) + excess);
        var body = AdministrationCodec.Write(_frames, 1, new MembershipRequest([.. changes], WhenSettled: true));
        var isRead = AdministrationCodec.TryRead(body[Frame.HeaderBytes..], out _, out _);
        rig.Equal("whether a server reads a long list of changes", isRead, excess == 0);

        var command = LabCluster.Command(DrawRequest());
        CommandCodec.TryWrite(_frames, 1, command, out var frame, out _);
        var tight = new FrameWriter(frame.Length - Frame.HeaderBytes - excess);
        rig.Equal("whether a command fits", CommandCodec.TryWrite(tight, 1, command, out _, out _), excess == 0);

        rig.Says("the refusal of a web page", Frame.CheckHeader("HTTP/1.1 400"u8, 1024, out _), "answers in HTTP");
        rig.Says("that of another stream", Frame.CheckHeader("SSH-2.0-"u8, 1024, out _), "the limit is");
    }

    /// <summary>A client must refuse an impossible result, also as a part of a transaction's.</summary>
    private void CheckReplies()
    {
        var longestMs = (ulong)KvLimits.LongestSessionTimeout.TotalMilliseconds;
        Check(new() { Session = new() { TimeoutMs = rig.Any(1UL, longestMs) } }, isValid: true);
        Check(new() { Session = new() { TimeoutMs = rig.Any(0UL, longestMs + 1) } }, isValid: false);
        Check(new() { Events = new() { Events_ = { new Wire.Protocol.Event() } } }, isValid: false);

        void Check(Wire.Protocol.Reply result, bool isValid)
        {
            result.Status = (Wire.Protocol.Reply.Types.Status)KvStatus.Ok;
            var reply = rig.Any(result, new() { Status = result.Status, Results = new() { Results_ = { result } } });
            var bytes = reply.ToByteArray();
            var isRead = ReplyCodec.TryRead(bytes, out _, out _);
            rig.Equal($"whether a client reads {Convert.ToHexString(bytes)}", isRead, isValid);
        }
    }

    private void CheckPiece()
    {
        var piece = new InstallSnapshot(new(new(rig.Any(0, 1, 1)), default), rig.Any(-1, 0, 1, 2), 2, new byte[1]);
        var isRead = SnapshotPieceCodec.TryDecode(SnapshotPieceCodec.Encode(piece).Span, out _);
        rig.Equal("whether a client accepts a piece", isRead, piece is { Snapshot.Index.Value: 1, Offset: 0 or 1 });
    }

    /// <summary>A number has seven bits in each byte, and at most 64.</summary>
    private void CheckNumber()
    {
        var bytes = new byte[rig.Any(1, 9, 10, 11)];
        Array.Fill(bytes, (byte)0x80);
        bytes[^1] = (byte)rig.Below(3);
        var number = (UInt128)bytes[^1] << (7 * (bytes.Length - 1));
        var isStored = number <= ulong.MaxValue && (number > 0 || bytes.Length == 1);
        rig.Equal(
            $"whether {number} is read", Rig.FailureOf(() => new SpanReader(bytes, "").Varint("")) is null, isStored);
        rig.Equal(
            "whether it is 1", Rig.FailureOf(() => new SpanReader(bytes, "").Number("", 1, 1)) is null, number == 1);
        var sent = new FieldReader([1 << 3, .. bytes]);
        sent.Number(field: 1);
        rig.Equal("whether a message may have it", sent.IsAtEnd, bytes.Length <= 10);
    }

    private void CheckNesting()
    {
        var request = KvRequest.Get("k");
        for (var depth = 1; depth <= KvTransaction.MaxDepth + 1; depth++)
        {
            request = KvRequest.Transact(
                rig.OneIn(2) ? new([new("k", "")], [request], []) : new([new("k", "")], [], [request]));
            var most = depth < KvTransaction.MaxDepth ? rig.Any(1, 2) : 2;
            var isRead = RequestCodec.TryRead(RequestCodec.ToProtocol(request).ToByteArray(), most, out _, out _);
            rig.Equal($"whether a server reads {depth} levels", isRead, depth <= KvTransaction.MaxDepth && most == 2);
        }
    }
}
