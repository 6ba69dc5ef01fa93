using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Delivers the chunks of a follower's last snapshot once more, when the members have changed since. A duplicate of
/// the network comes far too soon for that.
/// </summary>
internal sealed class SnapshotEchoFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.SnapshotEchoes)
{
    private readonly Dictionary<NodeId, List<Message>> _chunks = [];

    public override void Start()
    {
        if (!configuration.ClusterFaults.EchoesSnapshots)
            return;
        cluster.Current.Groups[0].SendingSnapshot += Keep;
        Moments.Listener += OnMoment;
    }

    private void Keep(Message message)
    {
        var chunk = message.InstallSnapshot;
        if (chunk.Offset == 0)
            _chunks[message.To] = [];
        var copy = chunk with { Data = chunk.Data.ToArray() };
        _chunks.GetValueOrDefault(message.To)?.Add(new(message.From, message.To, message.Term, message.Number, copy));
    }

    private void OnMoment(Moment moment)
    {
        if (moment != Moment.MembersChanged || IsStopped)
            return;
        var machine = cluster.Machines.FirstOrDefault(each => each.Host.Index == World.Scheduler.Current?.Index);
        if (machine?.Server?.Replica is not { Raft: var raft } replica
            || _chunks.GetValueOrDefault(raft.Id) is not [var first, ..] chunks
            || first.InstallSnapshot.Snapshot.Index >= raft.ConfigurationIndex)
            return;
        _chunks.Remove(raft.Id);
        Begin(() =>
        {
            var snapshot = first.InstallSnapshot.Snapshot;
            World.Scheduler.Record(null, TraceKind.Fault, machine.Id, 0, $"{raft.Id} gets snapshot {snapshot} again");
            IReplicaLoop loop = replica;
            machine.Host.Post(() => chunks.ForEach(chunk => loop.Enqueue(Input.Received(chunk))));
        });
    }
}
