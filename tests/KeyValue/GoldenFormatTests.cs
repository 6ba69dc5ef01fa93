using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>
/// One sample of everything that the store puts into logs and snapshots. The bytes must not change by accident: a
/// release that reads them otherwise could not start on its own data. After an intended change, raise the format's
/// version and add samples for it. <c>RAFTKV_UPDATE_GOLDEN=1</c> records new samples, and replaces none.
/// </summary>
public sealed class GoldenFormatTests
{
    private static readonly KvLimits _limits = new() { MaxValueBytes = 5, MaxSessions = 9 };

    [Fact]
    public void The_stored_format_has_not_changed()
    {
        string[] lines =
            ["sample\tbytes", .. Samples().Select(each => $"{each.Name}\t{Convert.ToHexString(each.Bytes)}")];
        var path = Path.Combine(Path.GetDirectoryName(ThisFile())!, "formats.tsv");
        if (Environment.GetEnvironmentVariable("RAFTKV_UPDATE_GOLDEN") == "1")
        {
            var recorded = File.ReadLines(path).Select(line => line.Split('\t')[0]).ToHashSet();
            File.AppendAllLines(path, lines.Where(line => !recorded.Contains(line.Split('\t')[0])));
        }

        Assert.Equal(File.ReadLines(path).Order(), lines.Order());
    }

    private static IEnumerable<(string Name, byte[] Bytes)> Samples()
    {
        KvRequest[] requests =
        [
            KvRequest.Get("ä"),
            KvRequest.Put("k", Bytes("v")),
            KvRequest.Append("k", Bytes("v")),
            KvRequest.Delete("k"),
            KvRequest.CompareAndSwap("k", null, Bytes("v")),
            KvRequest.Scan(new KvScan { Prefix = "p", From = "pa", To = "pb", Limit = 300 }),
            KvRequest.Transact(new(
                [new KvCompare("k", Bytes("v"))], [KvRequest.Get("k")], [KvRequest.Delete("k"), KvRequest.Get("l")])),
            KvRequest.OpenSession,
            KvRequest.KeepAlive,
            KvRequest.CloseSession,
            KvRequest.Put("k", Bytes("v")) with { Lease = 300, ReturnPrevious = true },
            KvRequest.Scan(new KvScan { Prefix = "p", Revision = 300, CountOnly = true }),
            KvRequest.Transact(new(
                [
                    KvCompare.Of("k", KvTarget.ModRevision, KvRelation.Less, 300),
                    new KvCompare(KvKey.Empty, Bytes("v")) { Range = new KvScan { Prefix = "p" } },
                ],
                [KvRequest.Transact(new([], [KvRequest.Get("k")], []))],
                [KvRequest.Scan(new KvScan())])),
            KvRequest.DeleteRange(new KvScan { From = "a", To = "b" }),
            KvRequest.Compact(300),
            KvRequest.GrantLease(TimeSpan.FromSeconds(5), 300),
            KvRequest.RenewLease(300),
            KvRequest.RevokeLease(300),
            KvRequest.ReadLeases(300),
            KvRequest.BeginHistory,
            KvRequest.ExpireLeases,
        ];
        foreach (var request in requests)
        {
            var command = Of(request, client: 0x0102030405060708, number: 300, first: 299) with
            {
                TimeMs = 1000,
                Limits = _limits,
            };
            yield return ($"{request.Operation}", KvCommandCodec.Encode(command));
        }

        var all = KvRequest.DeleteRange(new KvScan { From = "\0" }.WithoutInternalKeys());
        yield return ("all keys", KvCommandCodec.Encode(Of(all, client: 1)));
        yield return ("negative lease", KvCommandCodec.Encode(Of(KvRequest.RenewLease(-300), client: 1)));

        yield return ("configuration", ConfigurationCodec.Encode(new Configuration(
            [new(new NodeId(1), "n1", MemberRole.Voter), new(new NodeId(7), "n7:1", MemberRole.Learner)])));

        // Sessions without a result, with a rejection, and with a found value.
        var rig = new KvRig(new KvOptions { Limits = _limits }, clients: 3, Put("k", "1234") with { TimeMs = 1000 });
        rig.Apply(Append("k", "56", request: 2, first: 2));
        rig.Apply(Of(KvRequest.CompareAndSwap("k", null, Bytes("v")), client: 2));
        yield return ("snapshot", rig.Snapshot);

        // The same keys with history: a new value, a longer one, a deleted key, a lease, and results with content.
        rig.Apply(new KvCommand(KvRequest.BeginHistory, default, new(1), new(1)) { TimeMs = 2000 });
        rig.Apply(Put("k", "1", request: 3, first: 3));
        rig.Apply(Append("k", "2", request: 4, first: 4));
        rig.Apply(Put("d", "3", request: 5, first: 5));
        rig.Apply(Of(KvRequest.Delete("d") with { ReturnPrevious = true }, number: 6, first: 6));
        rig.Apply(Of(KvRequest.GrantLease(TimeSpan.FromSeconds(5), 7), client: 2, number: 2, first: 2));
        rig.Apply(Of(KvRequest.Put("l", Bytes("4")) with { Lease = 7 }, client: 3));
        yield return ("snapshot with history", rig.Snapshot);
    }

    private static string ThisFile([CallerFilePath] string path = "") => path;
}
