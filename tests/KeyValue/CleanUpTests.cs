using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>Compacted history is freed faster than clients add to it.</summary>
public sealed class CleanUpTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Commands_free_records_faster_than_they_add_them(bool deletes)
    {
        var rig = new KvRig(new KvOptions(), clients: 1, Of(KvRequest.BeginHistory));
        var number = 0UL;
        for (var round = 0; round < 50; round++)
        {
            var revision = Run(Puts(deletes ? $"{round}/" : "k", 100, 10)).Revision;
            if (deletes)
                Run(KvRequest.DeleteRange(new KvScan()));
            Run(KvRequest.Compact(revision));
        }

        Assert.InRange(rig.Machine.State.Deleted.Count, 0, 200);
        var left = 0;
        while (rig.Machine.History.Drop() != 0)
            left++;
        Assert.InRange(left, 0, 200);

        KvResult Run(KvRequest request) => rig.Apply(Of(request, number: ++number, first: number));
    }

    [Fact]
    public void Commands_that_are_not_encoded_free_records_too()
    {
        var machine = new KvStateMachine(new KvOptions());
        var client = machine.Apply(new(1), Open(1)).Session!.Client.Value;

        machine.Apply(new(2), Put("k", "1", client, 1));
        machine.Apply(new(3), Of(KvRequest.BeginHistory));
        Assert.Empty(machine.ReadEvents(new KvScan(), revision: 1).Events!.Changes);

        machine.Apply(new(4), Put("k", "2", client, 2));
        machine.Apply(new(5), Put("k", "3", client, 3));
        machine.Apply(new(6), Of(KvRequest.Compact(3)) with { ClientId = default });
        Assert.False(machine.History.CanDrop);
    }
}
