using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>
/// Harms each file of a stopped member in each way, and then all files of one suffix. The member has all acknowledged
/// writes afterwards, or it refuses to start, and its advice works.
/// </summary>
/// <remarks>
/// These losses cannot be noticed, so they are left out: zeros at the end of the log after a crash, the same zeros
/// together with the loss of the <see cref="StopFile"/>, and all files of a lone member with etcd's flags at once.
/// </remarks>
public sealed class EveryFileScenarios
{
    private const string Value = "a value that is long enough for the log to need several of its files";

    private enum Harm
    {
        Delete,
        Empty,
        Zero,
        ZeroFirstSector,
        ZeroAfterFirstSector,
    }

    public static TheoryData<int, bool, bool, bool> Directories
    {
        get
        {
            bool[] both = [false, true];
            var rows = new TheoryData<int, bool, bool, bool>();
            var all = from isOld in both from hasFlags in both from crashes in both select (isOld, hasFlags, crashes);
            foreach (var (isOld, hasFlags, crashes) in all)
            {
                rows.Add(1, isOld, hasFlags, crashes);
                rows.Add(3, isOld, hasFlags, crashes);
            }

            return rows;
        }
    }

    [Theory]
    [MemberData(nameof(Directories))]
    public void No_file_is_lost_in_silence(int members, bool isOld, bool hasEtcdFlags, bool crashes)
    {
        var harms = Enum.GetValues<Harm>().Where(harm => !crashes || harm != Harm.ZeroAfterFirstSector);
        foreach (var harm in harms)
        {
            for (int next = 0, count = 1; next < count; next++)
            {
                Run(seeds: 1, scenario: lab =>
                {
                    var nodes = Prepare(lab, members, isOld, hasEtcdFlags);
                    if (!crashes)
                        nodes[0].StopInOrder();
                    nodes[0].Stop();
                    // The other files have only one sector.
                    var isPartial = harm is Harm.ZeroFirstSector or Harm.ZeroAfterFirstSector;
                    var targets = TargetsAmong(isPartial ? nodes[0].Files.DataNames : nodes[0].Files.Names);
                    count = targets.Length;
                    var target = targets[next % count];
                    var failure = Record.Exception(() => HarmAndStart(lab, nodes, target, harm));
                    Assert.True(failure is null, $"{harm} {string.Join(", ", target)}: {failure}");
                });
            }
        }
    }

    private static Machine[] Prepare(OperatorLab lab, int members, bool isOld, bool hasEtcdFlags)
    {
        lab.SegmentBytes = isOld ? 4096 : 32 * 1024;
        lab.SnapshotEveryEntries = isOld ? 28 : 1000;
        var nodes = hasEtcdFlags ? lab.FoundWithFlags(members) : lab.Found(members);
        // A backup makes a snapshot, so a young directory can have none.
        if (isOld)
        {
            lab.PutAll(nodes, "saved");
            lab.Save(nodes);
        }

        lab.PutAll(nodes, Value);
        lab.Sleep(1_000);
        Assert.Equal(isOld, nodes[0].Files.DataNames.Length > 1);
        return nodes;
    }

    private static string[][] TargetsAmong(IReadOnlyList<string> names) =>
    [
        .. names.Select(name => new[] { name }),
        .. names.GroupBy(Path.GetExtension).Where(same => same.Count() > 1).Select(same => same.ToArray()),
    ];

    private static void HarmAndStart(OperatorLab lab, Machine[] nodes, string[] names, Harm harm)
    {
        var node = nodes[0];
        foreach (var name in names)
            Strike(node.Files, name, harm);
        var left = node.Files.DataNames.ToDictionary(name => name, node.Files.Read);

        if (node.TryServe(others: nodes)?.Message is not { } advice)
        {
            RequireAllWrites(lab, nodes);
            return;
        }

        Assert.All(left, file => Assert.Equal(file.Value, node.Files.Read(file.Key)));
        Assert.Contains(names, NewStorage.IsData);
        if (nodes.Length > 1)
        {
            Assert.Empty(left);
            Assert.Contains("replace this member", advice);
            var removal = new MemberChange(MemberChangeKind.Remove, node.Member.Id);
            lab.Ask(nodes, async clerk => await clerk.ChangeMembersAsync([removal]));
            lab.Add(nodes[1..], node, id: 4);
            RequireAllWrites(lab, nodes);
        }
        else if (advice.Contains("raftkv recover", StringComparison.Ordinal))
        {
            Salvage(lab, node);
        }
        else
        {
            Assert.Contains("restore a backup into", advice);
            RestoreIfSaved(lab, node);
        }
    }

    private static void Strike(DataFiles files, string name, Harm harm)
    {
        var bytes = files.Read(name);
        var sector = Math.Min(bytes.Length, SegmentHeader.SectorBytes);
        var zeros = harm switch
        {
            Harm.ZeroFirstSector => ..sector,
            Harm.ZeroAfterFirstSector => sector..,
            _ => ..,
        };
        bytes.AsSpan(zeros).Clear();
        if (harm == Harm.Delete)
            files.Delete(name);
        else
            files.Write(name, harm == Harm.Empty ? [] : bytes);
    }

    /// <summary>The harmed member has all keys itself, and counts for the majority.</summary>
    private static void RequireAllWrites(OperatorLab lab, Machine[] nodes)
    {
        lab.Sleep(2_000);
        var store = nodes[0].Server!.StateMachine;
        for (var key = 0; key < Keys; key++)
            Assert.Equal(Value.Length, store.Read($"key{key}")?.Length);
        Stop(nodes.Skip(2));
        lab.Ask(nodes, async clerk => await clerk.PutAsync("later", ""));
    }

    private static void Salvage(OperatorLab lab, Machine node)
    {
        node.Run(async platform =>
        {
            await Assert.ThrowsAsync<CorruptStorageException>(
                () => StoreRecovery.OpenAsync(node.Options, shards: 0, platform.Disk));
            var salvage = await StoreSalvage.OpenAsync(node.Options, platform.Disk);
            await salvage!.CompleteAsync(platform.Entropy);
        });
        node.Serve();
        lab.Ask([node], async clerk =>
        {
            Assert.Equal(Keys, (await clerk.ScanAsync("key")).Items.Count);
            Assert.True(await clerk.PutAsync("later", "") > StoreBackup.UsualRevisionBump);
        });
    }

    private static void RestoreIfSaved(OperatorLab lab, Machine node)
    {
        if (!lab.HasBackup)
            return;
        lab.Restore([node]);
        lab.CheckAll([node], "saved");
    }
}
