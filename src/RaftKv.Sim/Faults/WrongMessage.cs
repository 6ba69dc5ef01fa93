using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Sim.World;
using RaftKv.Wire;
using static RaftKv.Sim.Faults.RawFrames;
using static RaftKv.Sim.Settings.Swarm;
using Operation = RaftKv.Wire.Protocol.Request.Types.Operation;
using Protocol = RaftKv.Wire.Protocol;

namespace RaftKv.Sim.Faults;

/// <summary>The first bytes of a connection, which break a rule of the protocol.</summary>
/// <param name="Name">What the bytes are.</param>
/// <param name="Bytes">The bytes.</param>
/// <param name="HasValidHello">Whether they begin with a valid greeting.</param>
internal sealed record WrongMessage(string Name, byte[] Bytes, bool HasValidHello = false)
{
    /// <summary>The term of forged messages. No seed has so many elections or entries.</summary>
    public const long Term = 1_000_000;

    /// <summary>Draws a message for a server.</summary>
    public static WrongMessage Draw(IDecisions choose, int server)
    {
        var get = new Protocol.Request { Operation = Operation.Get, Key = ByteString.CopyFromUtf8("k0") };
        var (hello, command) = (Greeting(_ => { }), Command(new() { Request = get }));
        var from = server == 1 ? 2 : 1;
        var vote = Addressed(new() { RequestVote = new() { IsTransfer = true } });
        return choose.Choose("kind", 7) switch
        {
            0 => Pick<WrongMessage>(
                choose, "stream", new("nothing", []), new("half a greeting", hello[..^3]),
                new("an HTTP request", "GET /health HTTP/1.1\r\nHost: raftkv\r\n\r\n"u8.ToArray()),
                new("an HTTP response", "HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray()),
                new("zeros", new byte[64]), new("a request without a greeting", command),
                new("a greeting with a wrong checksum", [.. hello[..^1], (byte)~hello[^1]]),
                new("a vote as a client", [.. hello, .. vote], true),
                new("a request to Raft", [.. hello, .. Framed(FrameKind.Request, ServiceId.Consensus, get)], true),
                new("a member's message to the store", OfMember(ServiceId.KeyValue), true),
                new("a malformed report of a member", OfMember(ServiceId.Arrivals), true),
                new("half a request", [.. hello, .. hello, .. command[..^2]], true)),
            1 => new("a wrong greeting", [.. WrongGreeting(choose), .. command]),
            2 => new("a wrong command", [.. hello, .. WrongCommand(choose, get)], true),
            3 => new("a wrong administration", [.. hello, .. WrongAdministration(choose)], true),
            4 => new("a malformed request", [.. hello, .. Malformed(choose)], true),
            _ => new(
                "an impossible message of a member",
                [.. Greeting(member => member.NodeId = from), .. Addressed(Impossible(choose))], true),
        };

        byte[] OfMember(ServiceId service) =>
            [.. Greeting(member => member.NodeId = from), .. Framed(FrameKind.PeerMessage, service, [0xFF])];

        byte[] Addressed(Protocol.PeerMessage message)
        {
            (message.From, message.To, message.Term) = (message.From + from, server, Term);
            return Framed(FrameKind.PeerMessage, ServiceId.Consensus, message);
        }
    }

    private static byte[] WrongGreeting(IDecisions choose) => Pick(
        choose, "greeting",
        Greeting(hello => hello.OldestVersion = hello.NewestVersion + 1),
        Greeting(hello => (hello.OldestVersion, hello.NewestVersion) = (900, 901)),
        Greeting(hello => hello.NodeId = -1),
        Greeting(hello => hello.ExpectedNodeId = 99),
        Greeting(hello => hello.ClusterId += "\n"),
        Greeting(hello => (hello.NodeId, hello.Address) = (99, "n\n99")),
        Greeting(hello => (hello.NodeId, hello.Address) = (99, new string('n', Member.MaxAddressBytes + 1))),
        Framed(FrameKind.Hello, default, [0xFF]));

    /// <summary>A request with a field that is unknown or cut off. Each field begins with its tag and length.</summary>
    private static byte[] Malformed(IDecisions choose)
    {
        byte[][] administration = [[0x79, .. new byte[8]], [0x1A, 5], [0x1A, 1, 0xFF], [0x12, 3, 0x0A, 1, 0xFF]];
        byte[][] commands = [[0x0A, 1, 0xFF], [0x0A, 2, 0x12, 5], [0x0A, 2, 0x08, 0xFF]];
        return Pick(
            choose, "malformed request",
            [
                .. administration.Select(body => Framed(FrameKind.Request, ServiceId.Administration, body)),
                .. commands.Select(body => Framed(FrameKind.Request, ServiceId.KeyValue, body)),
            ]);
    }

    /// <summary>A message that is wrong in every state of its receiver, because it may arrive late.</summary>
    private static Protocol.PeerMessage Impossible(IDecisions choose)
    {
        var members = ConfigurationCodec.Encode(new Configuration([new(new NodeId(1), "n1", MemberRole.Voter)]));
        var damaged = Pick<byte[]>(
            choose, "members", [], members[..^1], [.. members, 0], [.. members[..^1], 0xFF],
            [.. members[..5], 9, .. members[6..]], [.. members[..19], 9, .. members[20..]]);
        return Pick(
            choose, "message", new() { From = 50, RequestVote = new() { IsTransfer = true } }, new(),
            new() { From = -50, RequestVote = new() },
            new() { RequestVote = new() { LastLogTerm = Term + 1 } },
            new() { PreVote = new() { LastLogTerm = Term + 1 } }, new() { AppendReply = new() { Index = -1 } },
            Append(new() { Term = Term, Kind = Protocol.Entry.Types.Kind.NoOp }, previousTerm: Term + 1),
            Append(new()), Append(new() { Term = Term, Kind = (Protocol.Entry.Types.Kind)300 }),
            Append(new() { Term = Term }), Append(new() { Term = Term }, previous: long.MaxValue),
            Append(Members(damaged)), Append(Members(damaged)), Install(1, damaged), Install(1L << 60, members));

        static Protocol.Entry Members(byte[] bytes) =>
            new() { Term = Term, Kind = Protocol.Entry.Types.Kind.Configuration, Data = ByteString.CopyFrom(bytes) };

        static Protocol.PeerMessage Append(Protocol.Entry entry, long previous = Term, long previousTerm = 1) =>
            new() { AppendEntries = new() { PrevIndex = previous, PrevTerm = previousTerm, Entries = { entry } } };

        static Protocol.PeerMessage Install(long index, byte[] members) => new()
        {
            InstallSnapshot = new()
            {
                SnapshotIndex = index,
                SnapshotTerm = 1,
                TotalBytes = 1,
                Configuration = ByteString.CopyFrom(members.Length > 0 ? members : [0]),
            },
        };
    }

    private static byte[] WrongCommand(IDecisions choose, Protocol.Request get)
    {
        var (nested, how) = (get, (Protocol.Command.Types.Consistency)choose.Choose("consistency", 4));
        for (var depth = 0; depth < 20; depth++)
            nested = Transaction(nested);
        Protocol.Request[] requests =
        [
            new(get) { Operation = (Operation)99 }, new(get) { Scan = new() }, new(get) { Options = -1 }, nested,
            Transaction(new() { Operation = Operation.OpenSession }),
            new() { Operation = Operation.Scan, Scan = new() { Limit = -1 } },
            new() { Operation = Operation.Scan, Scan = new() { Revision = -1 } },
        ];
        return Pick(
            choose, "command",
            [
                .. requests.Select(request => Command(new() { Request = request, Consistency = how })),
                Command(new()),
                Command(new() { Request = get, FirstUnacknowledged = 1 }),
                Command(new() { Request = get, Consistency = (Protocol.Command.Types.Consistency)9 }),
                Framed(FrameKind.Request, new ServiceId(999), get),
            ]);

        static Protocol.Request Transaction(Protocol.Request part) =>
            new() { Operation = Operation.Transaction, Transaction = new() { Then = { part } } };
    }

    private static byte[] WrongAdministration(IDecisions choose)
    {
        var add = new Protocol.MemberChange { Kind = Protocol.MemberChange.Types.Kind.AddLearner, Id = 99 };
        var remove = new Protocol.MemberChange { Kind = Protocol.MemberChange.Types.Kind.Remove, Id = 99 };
        var far = new Protocol.MemberChange(add) { Address = "n99" };
        return Framed(FrameKind.Request, ServiceId.Administration, Pick(
            choose, "administration", new(), new() { Transfer = new() { Successor = -1 } },
            new() { ReadSnapshot = new() { Offset = -1 } }, Changes([new() { Id = 1 }]),
            Changes([new(add) { Address = "n\n99" }]), Changes(Enumerable.Repeat(add, 300)), Changes([add]),
            Changes([new(add) { Id = int.MaxValue, Address = "n0" }]), Changes([far, far]), Changes([remove]),
            Changes([remove, remove])));

        static Protocol.Administration Changes(IEnumerable<Protocol.MemberChange> changes) =>
            new() { Membership = new() { Changes = { changes } } };
    }
}
