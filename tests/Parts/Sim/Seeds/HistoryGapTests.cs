using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using Xunit;

namespace RaftKv.Parts.Sim.Seeds;

/// <summary>A kept history may lack the commands that a repair has deleted, or that were never flushed.</summary>
public sealed class HistoryGapTests
{
    [Theory]
    [InlineData(4, 3, 1)]
    [InlineData(4, 9, 0)]
    [InlineData(2, 3, 0)]
    public void Only_a_start_with_the_snapshot_of_another_member_excuses_a_gap(int flushed, int snapshot, int alarms)
    {
        List<string> problems = [];
        var check = new HistoryCheck(long.MaxValue, () => false, problems.Add);
        var store = new KvStateMachine(new KvOptions { Class = new OpaqueClass() });
        check.Observe(store, LogIndex.Zero, LogIndex.Zero);
        var parts = new CommandParts { Class = new ClassStamp(1, new(1), 1, []) };
        KvRequest[] calls =
        [
            LeaderCalls.Upgrade with { Value = new HostedVersion(1, "").Encode() },
            .. Enumerable.Repeat(LeaderCalls.Timers, 3),
        ];
        foreach (var (position, call) in calls.Index())
        {
            var command = new KvCommand(call, default, new(1), new(1)) { Parts = parts };
            store.Apply(new LogIndex(position + 1), KvCommandCodec.Encode(command));
        }

        check.Observe(new KvStateMachine(new KvOptions()), LogIndex.Zero, new LogIndex(flushed));
        check.Observe(new KvStateMachine(new KvOptions()), new LogIndex(snapshot), new LogIndex(snapshot));
        check.Replayed([1, 3]);

        Assert.Equal(alarms, problems.Count);
    }
}
