using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>A backup must fill the clients' link, and a follower's snapshot that of the members.</summary>
internal sealed class CopyCheck(BottleneckRig rig)
{
    private const int FarBytesPerSecond = 4_000_000;
    private const int ValueBytes = 50_000;

    /// <summary>For opening connections, finding the snapshot, and a window that doubles with each.</summary>
    private const int RoundTripsToBegin = 14;

    /// <summary>For the pause before the next attempt to connect, and for the disks.</summary>
    private static readonly TimeSpan _timeToBegin = TimeSpan.FromSeconds(1);

    private bool IsFar => rig.Settings.CopiesFromAfar;

    private int BytesPerSecond => IsFar ? FarBytesPerSecond : BottleneckSettings.BytesPerSecond;

    private TimeSpan RoundTrip => TimeSpan.FromMilliseconds(IsFar ? 150 : 0);

    public void Run()
    {
        if (rig.Settings.Place == BottleneckPlace.ClientLinks)
            CheckBackup();
        else
            CheckSnapshot();
    }

    private void CheckBackup()
    {
        if (IsFar)
            PutLargestValue();
        var bytes = FillStore();
        var disk = rig.ClientPlatform.Disk;
        var isSaved = false;
        rig.Begin(async () => isSaved = await StoreBackup.SaveAsync(rig.Operator, disk, "backup") is [_]);
        RequireInTime("a backup", bytes, () => isSaved);
        if (!IsFar)
            new RepairCheck(rig, bytes).Run();
    }

    private void PutLargestValue()
    {
        var value = new byte[KvLimits.Default.MaxValueBytes];
        rig.LimitLinks(BytesPerSecond, RoundTrip);
        rig.Finish("the largest put", async () => await rig.Operator.PutAsync("largest", value));
    }

    private void CheckSnapshot()
    {
        var follower = rig.Followers.First();
        follower.Host.Crash(isPowerLoss: false);
        var bytes = FillStore();
        var snapshot = rig.Leader.Server!.Replica.Raft.Snapshot;
        follower.Host.Start();
        RequireInTime("a snapshot", bytes, () => follower.Server?.Replica.Applied >= snapshot.Index);
    }

    /// <summary>Writes values, and asks the leader for a snapshot, which replaces its log.</summary>
    /// <returns>The length of the snapshot.</returns>
    private long FillStore() => rig.Finish("filling the store", async () =>
    {
        foreach (var key in Enumerable.Range(0, IsFar ? 40 : 4))
            await rig.Operator.PutAsync($"stored{key}", new byte[ValueBytes]);
        return (await rig.Operator.ReadSnapshotAsync(rig.Leader.Address).FirstAsync()).TotalBytes;
    });

    private void RequireInTime(string copy, long bytes, Func<bool> isDone)
    {
        rig.Say($"{copy} of {bytes} bytes begins");
        rig.LimitLinks(BytesPerSecond, RoundTrip);
        var limit = TimeSpan.FromSeconds(bytes / (BytesPerSecond * BottleneckRig.LeastShareOfLink))
            + (RoundTrip * RoundTripsToBegin) + _timeToBegin;
        rig.Require(
            rig.World.RunUntil(isDone, limit), "a copy fills its link",
            $"{copy} of {bytes} bytes takes more than {Seconds.Duration(limit)}");
        rig.RequireSentOnce(bytes, copy);
        rig.World.Await("the end of the copy", rig.Cluster.IsSettled);
    }
}
