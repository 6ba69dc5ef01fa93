using RaftKv.Consensus;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>A replica frees compacted history slowly, and one that starts from a snapshot never had it.</summary>
public sealed class CompactedDeletionTests
{
    [Fact]
    public void A_transaction_that_reads_the_past_has_the_same_result_with_and_without_them()
    {
        var options = new KvOptions { Sizes = new Sizes { VisitedRecords = 5, DroppedRecords = 1 } };
        var rig = new KvRig(options, clients: 1, Of(KvRequest.BeginHistory));
        var number = 0UL;
        KvRequest[] puts = [.. Enumerable.Range(0, 20).Select(key => KvRequest.Put($"a{key}", default))];
        Run(KvRequest.Transact(new([], puts, [])));
        Run(KvRequest.DeleteRange(new KvScan()));
        var revision = Run(KvRequest.Put("b", default)).Revision;
        Run(KvRequest.Compact(revision));
        Run(KvRequest.Put("b", default));
        var restored = new KvStateMachine(options);
        KvRig.RestoreParts(restored, [rig.Snapshot]);

        var result = Run(
            KvRequest.Transact(
                new([], [KvRequest.Scan(new KvScan { Revision = revision }), KvRequest.Put("c", default)], [])),
            restored);

        Assert.Equal("b", Assert.Single(result.Results![0].Page!.Items).Key);
        Assert.Equal(rig.Machine.StateHash, restored.StateHash);

        KvResult Run(KvRequest request, params KvStateMachine[] replicas) =>
            rig.Apply(Of(request, number: ++number, first: number), replicas);
    }
}
