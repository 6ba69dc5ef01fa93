using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>
/// Frames written by each supported version of the protocol, one in each line. After a change of the protocol, delete
/// the file of the newest version, which is not released, and write it again:
/// <c>RAFTKV_REWRITE_SAMPLES=1 dotnet test tests/Parts --filter Samples</c>.
/// </summary>
public sealed class WireSampleTests
{
    private static readonly string _samples = Path.Combine(Repository.Root, "tests/Parts/Rpc/Samples");

    [Fact]
    public void Samples_of_the_newest_version_are_what_is_sent_today()
    {
        var file = FileOf(ProtocolVersions.Supported.Newest);
        var today = Samples().Select(sample => $"{sample.Name} {Convert.ToHexString(sample.Frame)}").ToArray();
        if (Environment.GetEnvironmentVariable("RAFTKV_REWRITE_SAMPLES") == "1" && !File.Exists(file))
        {
            Directory.CreateDirectory(_samples);
            File.WriteAllLines(file, today);
        }

        Assert.Equal(File.ReadAllLines(file), today);
    }

    [Fact]
    public void Samples_of_every_supported_version_can_be_read()
    {
        for (var version = ProtocolVersions.Supported.Oldest; version <= ProtocolVersions.Supported.Newest; version++)
        {
            foreach (var line in File.ReadLines(FileOf(version)))
            {
                ReadOnlySpan<byte> bytes = Convert.FromHexString(line.Split(' ')[1]);
                var reader = new FrameReader(Frame.DefaultMaxBodyBytes);
                Assert.True(reader.TryRead(ref bytes, out var frame), line);
                Assert.True(Decodes(frame, out var error), $"{line}: {error}");
            }
        }
    }

    private static string FileOf(int version) => Path.Combine(_samples, $"version-{version}.txt");

    private static bool Decodes(in Frame frame, out string? error) => (frame.Kind, frame.Route.Service.Value) switch
    {
        (FrameKind.Hello, _) => Hello.TryRead(frame.Body, out _, out error),
        (FrameKind.HelloReply, _) => Hello.TryReadReply(frame.Body, out _, out _, out error),
        (FrameKind.PeerMessage, 1) => MessageCodec.TryRead(frame.Body, out _, out error),
        (FrameKind.PeerMessage, 15) => (error = CommandMessage.Read(frame) is null ? "malformed" : null) is null,
        (FrameKind.Request, 2) => AdministrationCodec.TryRead(frame.Body, out _, out error),
        (FrameKind.Request, 3) => CommandCodec.TryRead(frame.Body, int.MaxValue, out _, out error),
        (FrameKind.Rejection, _) => ReplyCodec.TryReadRejection(frame.Body, out _, out error),
        (FrameKind.Progress, _) => ProgressReport.TryRead(frame.Body, out _, out error),
        _ => ReplyCodec.TryRead(frame.Body, out _, out error),
    };

    private static List<(string Name, byte[] Frame)> Samples()
    {
        var (frames, samples) = (new FrameWriter(), new List<(string, byte[])>());
        var group = new GroupId(7);
        Add("hello", new Hello(new(1, 1), "cluster", new(1), new(2), "one:7001", 5).Write(frames));
        Add("welcome", Hello.WriteWelcome(frames, 1));
        Add("refusal", Hello.WriteRefusal(frames, "no"));
        foreach (var message in SampleMessages.All())
            Add($"{message.Kind}", MessageCodec.Write(frames, message, group));
        foreach (var request in Requests())
        {
            var command = new KvCommand(request, new(9), new(4), new(2)) { Consistency = ReadConsistency.Lease };
            Assert.True(CommandCodec.TryWrite(frames, 3, command, out var frame, out _, group));
            Add($"{request.Operation}", frame);
        }

        Add("status", AdministrationCodec.Write(frames, 3, new StatusRequest(), group));
        Add("transfer", AdministrationCodec.Write(frames, 3, new TransferRequest(new(2)), group));
        Add("membership", AdministrationCodec.Write(
            frames, 3, new MembershipRequest([new(MemberChangeKind.AddLearner, new(4), "four:7004")], true), group));
        Add("reply", ReplyCodec.Write(frames, 3, new KvReply(new KvResult(KvStatus.Ok, "value"u8.ToArray()))));
        var item = new KvItem("key", "value"u8.ToArray())
        {
            CreateRevision = 2,
            ModRevision = 3,
            Version = 4,
            Lease = 7,
        };
        Add("page", Reply(new() { Page = new([item], "next") { Count = 5 } }));
        Add("leases", Reply(new() { Leases = [new(7, TimeSpan.FromSeconds(5)) { Keys = ["key"] }] }));
        Add("events", Reply(new() { Events = new([new(item, null), new(new("key", default), item)], 9) }));
        Add("refusal", Reply(KvResult.Refused(KvStatus.Rejected, KvReason.Compacted, 3, 4)));
        Add("rejection", ReplyCodec.WriteRejection(frames, 3, new("busy")));
        Add("progress", new ProgressReport(9, [3, 4, 9], [5]).Write(frames));
        Add("forward", new ForwardedCommand(new(2), 3, "command"u8.ToArray()).Write(frames, group, default));
        Add("placement", new CommandPlacement(new(2), 3, ProposalStatus.Appended, new(5), null)
            .Write(frames, group, default));
        Add("dropped", new DroppedEntry(new(2), new(5), "why").Write(frames, group, default));
        return samples;

        byte[] Reply(KvResult result) =>
            ReplyCodec.Write(frames, 3, new KvReply(result with { Status = result.Status | KvStatus.Ok })).ToArray();

        void Add(string name, ReadOnlySpan<byte> frame) => samples.Add((name, frame.ToArray()));
    }

    private static IEnumerable<KvRequest> Requests()
    {
        var value = "value"u8.ToArray();
        yield return KvRequest.Get("key");
        yield return KvRequest.Put("key", value);
        yield return KvRequest.Append("key", value);
        yield return KvRequest.Delete("key");
        yield return KvRequest.CompareAndSwap("key", null, value);
        yield return KvRequest.Scan(new KvScan { Prefix = "k", From = "ka", To = "kz", Limit = 10 });
        yield return KvRequest.Transact(new([new("key", value)], [KvRequest.Put("key", value)], []));
        yield return KvRequest.OpenSession;
        yield return KvRequest.KeepAlive;
        yield return KvRequest.CloseSession;
        yield return KvRequest.Put("key", value) with { Lease = 7, ReturnPrevious = true };
        yield return KvRequest.DeleteRange(new KvScan { From = "a", To = "b" });
        yield return KvRequest.Scan(new KvScan { Prefix = "k", Revision = 9, CountOnly = true });
        yield return KvRequest.Transact(new(
            [new KvCompare(KvKey.Empty, value) { Relation = KvRelation.Less, Range = new KvScan { Prefix = "k" } }],
            [KvRequest.Transact(new([KvCompare.Of("key", KvTarget.Version, KvRelation.Greater, 3)], [], []))],
            []));
        yield return KvRequest.Compact(9);
        yield return KvRequest.GrantLease(TimeSpan.FromSeconds(5), 7);
        yield return KvRequest.RenewLease(7);
        yield return KvRequest.RevokeLease(7);
        yield return KvRequest.ReadLeases(7);
        yield return KvRequest.Watch(new KvScan { Prefix = "k" }, 9, TimeSpan.FromSeconds(1));
    }
}
