using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;
using static RaftKv.Server.GrowthVerdict;

namespace RaftKv.Parts.Server;

public sealed class GrowthPolicyTests
{
    private static readonly NodeId _voter = new(2);
    private static readonly WriteFacts _put = new(new StoreSize(100, 50), Free: new StoreSize(1000, 1000));
    private static readonly WriteFacts _deletion = new(default);
    private static readonly WriteFacts _session = _deletion with { OpensSession = true };
    private static readonly DiskVerdict _passing = new(_voter, DiskShortage.Recent, 1, LogShortage.None, true, true);
    private static readonly DiskVerdict _lasting = _passing with { Shortage = DiskShortage.Lasting };
    private static readonly DiskVerdict _fullLog = new(_voter, DiskShortage.Lasting, 1, LogShortage.Full);

    private static readonly Dictionary<string, (WriteFacts Write, GrowthVerdict Verdict)> _examples = new()
    {
        ["a put with room"] = (_put, Admitted),
        ["a put that takes the last bytes"] = (_put with { Free = _put.Cost, FreeInQuota = 100 }, Admitted),
        ["a full heap"] = (_put with { FullHeap = _voter }, BusyForHeap),
        ["a full heap before a full disk"] = (_put with { FullHeap = _voter, Disks = _lasting }, BusyForHeap),
        ["a deletion beside a full heap"] = (_deletion with { FullHeap = _voter }, Admitted),
        ["disks that are short for now"] = (_put with { Disks = _passing }, BusyForDisk),
        ["the same under NOSPACE"] = (_put with { Disks = _passing, HasNoSpaceAlarm = true }, FullDisk),
        ["disks that stay short"] = (_put with { Disks = _lasting }, FullDisk),
        ["the same while a cut may help"] = (_put with { Disks = _lasting, AwaitsCut = true }, BusyForDisk),
        ["logs without room for the refusal"] = (_put with { Disks = _fullLog }, FullLog),
        ["a deletion on full disks"] = (_deletion with { Disks = _fullLog }, Admitted),
        ["a session on disks that stay short"] = (_session with { Disks = _lasting }, Admitted),
        ["a session on full logs"] = (_session with { Disks = _fullLog }, FullLog),
        ["a session without a majority"] = (_session with { Disks = _lasting with { CanCommit = false } }, BusyForDisk),
        ["results that fill the memory"] = (_deletion with { ResultsFillMemory = true }, BusyForResults),
        ["an alarm, which the replicas obey"] = (_put with { HasAlarm = true, FreeInQuota = 0 }, Admitted),
        ["one byte beyond the quota"] = (_put with { FreeInQuota = 99 }, FullQuota),
        ["a deletion beyond the quota"] = (_deletion with { FreeInQuota = -1, Free = new(-1, -1) }, Admitted),
        ["one byte beyond the memory"] = (_put with { Free = new(1000, 49) }, FullMemory),
        ["one byte beyond a node's quota"] = (_put with { Free = new(99, 1000) }, FullNode),
        ["beyond both"] = (_put with { Free = new(0, 0), MayFillWithOthers = true }, FullMemory),
        ["room that others may take"] = (_put with { MayFillWithOthers = true }, BusyForWrites),
    };

    public static TheoryData<string> Examples => [.. _examples.Keys];

    [Theory]
    [MemberData(nameof(Examples))]
    public void A_write_gets_its_verdict(string example) =>
        Assert.Equal(_examples[example].Verdict, GrowthPolicy.Judge(_examples[example].Write));

    [Fact]
    public void Each_verdict_has_an_example() =>
        Assert.Empty(Enum.GetValues<GrowthVerdict>().Except(_examples.Values.Select(each => each.Verdict)));
}
