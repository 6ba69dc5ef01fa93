using System.Buffers;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>Snapshots with the changes since another one.</summary>
public sealed class ChangesTests
{
    private readonly KvRig _rig = new(
        new KvOptions(), clients: 1, new KvCommand(KvRequest.BeginHistory, default, new(1), new(1)));

    private ulong _request;

    [Fact]
    public void Changes_do_not_fit_to_another_state()
    {
        var first = _rig.Snapshot;
        Apply(KvRequest.Put("k", Bytes("1")));
        var second = _rig.Changes;
        Apply(KvRequest.Put("k", Bytes("2")));
        var third = _rig.Changes;

        Assert.Throws<InvalidDataException>(() => Restore(first, third));
        Assert.Throws<InvalidDataException>(() => Restore(second));
        Assert.Throws<InvalidDataException>(() => Restore(first, second, second));
        Restore(first, second, third);

        static void Restore(params byte[][] parts) => KvRig.RestoreParts(new(new KvOptions()), parts);
    }

    [Fact]
    public void Changes_that_refer_to_a_value_that_the_state_lacks_are_refused()
    {
        var other = KvRig.WithHistory();
        other.Execute(KvRequest.Put("other", new byte[1_000]));
        Apply(KvRequest.Put("k", new byte[1_000]));
        _ = _rig.Snapshot;
        Apply(KvRequest.Put("k", Bytes("2")));

        Assert.Throws<InvalidDataException>(
            () => KvRig.RestoreParts(new(new KvOptions()), [other.Snapshot, _rig.Changes]));
    }

    [Fact]
    public void Changes_whose_history_takes_the_value_of_an_unchanged_key_are_refused()
    {
        Apply(KvRequest.Put("key-a", new byte[20_000]));
        Apply(KvRequest.Put("key-b", new byte[20_000]));
        var first = _rig.Snapshot;
        Apply(KvRequest.Put("key-a", Bytes("2")));
        var changes = _rig.Changes;
        changes[changes.AsSpan().IndexOf("key-a"u8) + "key-".Length] = (byte)'b';

        var problem = Assert.Throws<InvalidDataException>(
            () => KvRig.RestoreParts(new(KvRig.OnDisk(new KvOptions())), [first, changes]));

        Assert.Contains("lack a key", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void After_many_changes_the_next_snapshot_contains_the_whole_state()
    {
        Assert.False(_rig.Machine.CanCutChanges);
        _ = _rig.Snapshot;
        Assert.True(_rig.Machine.CanCutChanges);
        for (var i = 0; i < 200; i++)
            Apply(KvRequest.Put("k", new byte[1_000]));
        Assert.False(_rig.Machine.CanCutChanges);
        Apply(KvRequest.Compact(200));
        for (var i = 0; i < 20; i++)
            Apply(KvRequest.Put("k", default));
        Assert.Equal(0, _rig.Machine.History.Drop());
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 5)]
    [InlineData(false, 200)]
    public void Changes_build_on_an_optional_cut_only_if_it_is_confirmed(bool isConfirmed, int putsMeanwhile)
    {
        var whole = _rig.Snapshot;
        Change("before", puts: 1);
        using (var cut = KvSnapshotCut.Optional(_rig.Machine.State))
        {
            Change("meanwhile", putsMeanwhile);
            var written = new ArrayBufferWriter<byte>();
            while (cut.WriteNext(written))
                continue;
            if (isConfirmed)
            {
                cut.Confirm();
                whole = written.WrittenSpan.ToArray();
            }
        }

        Change("after", puts: 1);

        Assert.True(_rig.Machine.CanCutChanges);
        var restored = new KvStateMachine(new KvOptions());
        KvRig.RestoreParts(restored, [whole, _rig.Changes]);
        Assert.Equal(_rig.Machine.StateHash, restored.StateHash);

        void Change(string key, int puts)
        {
            Apply(KvRequest.GrantLease(TimeSpan.FromHours(1)));
            for (var put = 0; put < puts; put++)
                Apply(KvRequest.Put(key, new byte[1_000]));
            Apply(KvRequest.Compact(_rig.Machine.Revision));
        }
    }

    [Fact]
    public void A_long_history_of_few_keys_is_not_written_again_with_each_snapshot()
    {
        for (var i = 0; i < 1_000; i++)
            Apply(KvRequest.Put("k", new byte[1_000]));
        var whole = _rig.Snapshot;
        for (var i = 0; i < 100; i++)
            Apply(KvRequest.Put("k", new byte[1_000]));
        Apply(KvRequest.Compact(250));

        Assert.True(_rig.Machine.CanCutChanges);
        var changes = _rig.Changes;
        Assert.InRange(changes.Length, 1, whole.Length / 8);
        var restored = new KvStateMachine(new KvOptions());
        KvRig.RestoreParts(restored, [whole, changes]);
        Assert.Equal((_rig.Machine.StateHash, _rig.Machine.StateBytes), (restored.StateHash, restored.StateBytes));
    }

    [Fact]
    public void A_history_of_one_long_record_can_be_compacted_right_after_a_snapshot()
    {
        Apply(KvRequest.Put("k", new byte[500]));
        Apply(KvRequest.Put("k", new byte[500]));
        _ = _rig.Snapshot;
        Assert.Equal(3, _rig.Machine.History.RevisionWithin(100));
    }

    private void Apply(KvRequest request) => _rig.Apply(Of(request, 1, ++_request, _request));
}
