using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>The leader dies while the snapshot for a repair crosses the clients' narrow link.</summary>
internal sealed class RepairCheck(BottleneckRig rig, long snapshotBytes)
{
    private const string Property = "a repair outlasts its leader";

    /// <summary>For an election and some failed attempts. It is far less than the timeout of an operation.</summary>
    private static readonly TimeSpan _timeToFindSuccessor = TimeSpan.FromSeconds(15);

    private long _receivedBytes;
    private bool _isComplete;

    public void Run()
    {
        var leader = rig.Leader;
        var member = rig.Followers.First().Member;
        rig.Say("a repair begins");
        rig.Begin(() => ReadAsync(member, leader.Address));
        rig.World.Await("the first piece of a repair", () => _receivedBytes > 0);
        leader.Host.Crash(rig.Settings.LosesPower);

        var bytesPerSecond = BottleneckSettings.BytesPerSecond * BottleneckRig.LeastShareOfLink;
        var limit = _timeToFindSuccessor + TimeSpan.FromSeconds(snapshotBytes / bytesPerSecond);
        rig.Require(
            rig.World.RunUntil(() => _isComplete, limit), Property,
            $"the snapshot is incomplete {Seconds.Duration(limit)} after the leader's death");
        leader.Host.Start();
        rig.Prepare();
    }

    private async Task ReadAsync(Member member, string leader)
    {
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [leader] };
        var snapshot = SnapshotId.None;
        await foreach (var piece in RepairSnapshot.ReadAsync(rig.ClientPlatform, options, member, founding: 0))
        {
            var continues = piece.Snapshot == snapshot && piece.Offset == _receivedBytes;
            rig.Require(piece.Offset == 0 || continues, Property, $"the piece at {piece.Offset} does not fit");
            snapshot = piece.Snapshot;
            _receivedBytes = piece.Offset + piece.Data.Length;
            _isComplete = _receivedBytes == piece.TotalBytes;
        }
    }
}
