using Microsoft.Extensions.Time.Testing;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.KeyValue;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Server;

public sealed class HistoryRetentionTests
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(10);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void A_revision_ages_only_after_its_command_is_complete()
    {
        var options = new KvOptions { KeepHistoryFor = _period, MaxHistoryBytes = 0 };
        var rig = KvRig.WithHistory(options);
        var put = KvRequest.Put("key", KvCommands.Bytes("value"));
        var visible = rig.Execute(put).Revision;
        var machine = rig.InMemory;
        var settings = new LiveSettings(options.Limits);
        var disks = new DiskGuard(replica: null!, machine, space: null!);
        var retention = new HistoryRetention(options, machine, memory: null!, disks, settings, _time);
        var next = KvCommandCodec.Encode(rig.Own(KvCommands.Of(put, number: 100, first: 100)));
        IAppliesInSlices<KvResult> slices = machine;
        machine.ShowChanges = unseen => unseen;
        Assert.False(slices.TryApply(rig.Index.Next, next, out _));
        Assert.Equal(visible + 1, machine.Revision);

        Pass(2 * _period, retention);
        machine.ShowChanges = null;
        Assert.True(slices.TryApply(rig.Index.Next, next, out _));

        Pass(0.9 * _period, retention);
        Assert.Equal(visible, retention.Due);
        Pass(0.3 * _period, retention);
        Assert.Equal(visible + 1, retention.Due);
    }

    private void Pass(TimeSpan duration, HistoryRetention retention)
    {
        var step = _period / 10;
        for (var passed = TimeSpan.Zero; passed < duration; passed += step)
        {
            _time.Advance(step);
            retention.Check();
        }
    }
}
