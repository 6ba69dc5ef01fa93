using System.Text;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Fuzz.Targets;

/// <summary>Values of every kind that is encoded, from which the valid inputs are made.</summary>
internal static class SampleValues
{
    /// <summary>Configurations: none, an ordinary one, a joint one, and one with a note.</summary>
    public static Configuration[] Configurations { get; } =
    [
        Configuration.Empty,
        new([new(new(1), "a:7001", MemberRole.Voter), new(new(2), "b:7002", MemberRole.Learner)], new(7), 0xF00D),
        new([.. Enum.GetValues<MemberRole>().Select((role, i) => new Member(new(i + 1), $"hôst{i}:70", role))]),
        new([new(new(1), "a:2380", MemberRole.Voter) { Note = "r\né\n" }, new(new(2), "b:2380", MemberRole.Learner)]),
    ];

    /// <summary>A request of each operation.</summary>
    public static KvRequest[] Requests { get; } =
    [
        KvRequest.Get("key"),
        KvRequest.Put("kéy", Bytes("value")),
        KvRequest.Append("key", Bytes("more")),
        KvRequest.Delete("key"),
        KvRequest.CompareAndSwap("key", null, Bytes("new")),
        KvRequest.CompareAndSwap("key", Bytes("old"), Bytes("new")),
        KvRequest.Scan(new KvScan { Prefix = "k", From = "ka", To = "kz", Limit = 10 }),
        KvRequest.Transact(new KvTransaction(
            [new("key", Bytes("value")), new("other", null)],
            [KvRequest.Put("key", Bytes("v")), KvRequest.Get("key")],
            [KvRequest.Append("key", Bytes("v")), KvRequest.Delete("other")])),
        KvRequest.Transact(new KvTransaction([], [KvRequest.Get("key")], [])),
        KvRequest.OpenSession,
        KvRequest.KeepAlive,
    ];

    /// <summary>A command of each operation.</summary>
    public static IEnumerable<KvCommand> Commands =>
        Requests.Select((request, i) => new KvCommand(request, new(77), new((ulong)i + 2), new(2)));

    /// <summary>The bytes of a text.</summary>
    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
