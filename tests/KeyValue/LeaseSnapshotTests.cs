using System.Buffers;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>A snapshot costs the leases that it needs, a block at a time.</summary>
public sealed class LeaseSnapshotTests
{
    private const int Leases = 1_000;
    private const int BlockBytes = 100;

    private readonly KvRig _rig = new(
        new KvOptions { Sizes = new() { SnapshotBlockBytes = BlockBytes } }, clients: 1,
        new KvCommand(KvRequest.BeginHistory, default, new(1), new(1)));

    private readonly byte[] _ofOlderRelease;
    private ulong _request;

    public LeaseSnapshotTests()
    {
        for (var id = 1; id <= Leases; id++)
            Grant(id);
        Apply(KvRequest.Put("k", "v") with { Lease = 2 });
        _ofOlderRelease = _rig.Snapshot;
        _rig.Apply(new KvCommand(KvRequest.ExpireLeases, default, new(1), new(1))
        {
            Parts = new() { Protocol = RecordedFormat.First },
        });
    }

    [Fact]
    public void Changes_have_only_the_leases_that_differ()
    {
        Apply(KvRequest.RenewLease(1));
        Apply(KvRequest.RevokeLease(2));
        Apply(KvRequest.RevokeLease(3));
        Grant(3);
        Grant(-1);
        for (var id = Leases + 1; id <= 2 * Leases; id++)
        {
            Grant(id);
            Apply(KvRequest.RevokeLease(id));
        }

        var changes = _rig.Changes;

        Assert.InRange(changes.Length, 1, 2 * BlockBytes);
        Assert.Equal(_rig.Machine.State.Leases.All, Restore(_ofOlderRelease, changes).State.Leases.All);
    }

    [Fact]
    public void A_whole_snapshot_writes_the_leases_of_its_cut_in_blocks()
    {
        var expected = _rig.Machine.State.Leases.All.ToList();
        var writer = new ArrayBufferWriter<byte>();
        using var cut = _rig.Machine.Cut();

        for (var (id, written) = (Leases, 0); cut.WriteNext(writer); written = writer.WrittenCount)
        {
            Assert.InRange(writer.WrittenCount - written, 0, 2 * BlockBytes);
            Apply(KvRequest.RenewLease(id--));
            Apply(KvRequest.RevokeLease(id--));
        }

        Assert.Equal(expected, Restore(writer.WrittenSpan.ToArray()).State.Leases.All);
    }

    private static KvStateMachine Restore(params byte[][] parts)
    {
        var machine = new KvStateMachine(new KvOptions());
        KvRig.RestoreParts(machine, parts);
        return machine;
    }

    private void Grant(long id) => Apply(KvRequest.GrantLease(TimeSpan.FromHours(1), id));

    private void Apply(KvRequest request) => Assert.Equal(
        KvStatus.Ok, _rig.Apply(Of(request, 1, ++_request, _request) with { TimeMs = (long)_request }).Status);
}
