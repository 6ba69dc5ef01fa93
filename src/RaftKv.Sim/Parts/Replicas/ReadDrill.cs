using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Lets a follower that applies late lose its leader. A read must wait exactly if the follower knows that its entries
/// are committed. A client's time-out would hide a read that waits for ever.
/// </summary>
internal sealed class ReadDrill(Rig rig)
{
    private static readonly NodeId _leader = new(2);
    private static readonly Term _term = new(1);

    private readonly LabReplica _lab = new(rig);

    public async Task RunAsync()
    {
        await _lab.StartAsync(members: 3);
        var applying = new TaskCompletionSource();
        _lab.Replica.Snapshots.Delay = () => applying.Task;
        await _lab.FollowAsync(_leader, _term, [1], [2]);
        await _lab.FollowAsync(_leader, _term);
        var committed = _lab.Raft.CommitIndex;
        var reads = new List<(LogIndex Index, Task<ReadOutcome> Outcome)>();
        foreach (var ahead in new[] { rig.Any(1, 2), 0, -1, rig.Any(-1, 1) })
            reads.Add((committed + ahead, await BeginAsync(committed + ahead)));
        rig.Require(!reads.Exists(read => read.Outcome.IsCompleted), "a read does not wait for its entry");

        await rig.SleepAsync(LabCluster.ElectionTimeout * 2);
        foreach (var (index, outcome) in reads)
            rig.Equal($"whether a read at {index} ends with its leader", outcome.IsCompleted, index > committed);
        applying.SetResult();
        ((IReplicaLoop)_lab.Replica).ScheduleTurn();
        await rig.SleepAsync(Rig.Moment);
        foreach (var (index, outcome) in reads)
        {
            var expected = index > committed ? ReadStatus.NoLeader : ReadStatus.Ready;
            rig.Equal($"the end of a read at {index}", outcome.IsCompleted ? (await outcome).Status : null, expected);
        }
    }

    private async Task<Task<ReadOutcome>> BeginAsync(LogIndex index)
    {
        var outcome = _lab.Replica.ReadAsync();
        await rig.SleepAsync(Rig.Ms(5));
        var question = _lab.Sent.Last(message => message.Kind == MessageKind.ReadIndex);
        await _lab.ReceiveAsync(new Message(_leader, question.From, _term, question.Number, new ReadIndexReply(index)));
        return outcome;
    }
}
