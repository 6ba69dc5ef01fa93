using RaftKv.Scenarios.Cluster.Mit;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Scenarios;

/// <summary>Snapshots that contain only what has changed since the last one.</summary>
public sealed class ChangesScenarios
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    [Fact]
    public void A_follower_that_was_away_receives_only_the_changes() => KvLab.Run(3, lab =>
    {
        var client = lab.NewClient();
        for (var key = 0; key < 30; key++)
            lab.Put(client, $"key {key}", lab.FreshValue().PadLeft(500));
        var lagging = (lab.CheckOneLeader() + 1) % 3;
        // After a snapshot with the whole state, the next ones contain changes for some time.
        var whole = WholeState(lab, lagging);
        for (var write = 0; WholeState(lab, lagging) == whole; write++)
        {
            Assert.InRange(write, 0, 1000);
            lab.Put(client, "small", lab.FreshValue());
        }

        whole = WholeState(lab, lagging);
        var before = lab.RaftOf(lagging)!.Snapshot.Index;
        lab.Network.Disconnect(lagging);
        for (var write = 0; write < 30; write++)
            lab.Put(client, "small", lab.FreshValue());
        var leader = lab.CheckOneLeader();
        Assert.True(lab.RaftOf(leader)!.FirstIndex > lab.RaftOf(lagging)!.LastIndex.Next);
        lab.Network.Connect(lagging);
        lab.Await("the snapshot", () => lab.AppliedBy(lagging) == lab.AppliedBy(leader), _patience);

        Assert.True(lab.RaftOf(lagging)!.Snapshot.Index > before);
        Assert.Equal(whole, WholeState(lab, lagging));
        lab.Restart(lagging);
        lab.Await("the restart", () => lab.AppliedBy(lagging) == lab.AppliedBy(leader), _patience);
        Assert.Equal(lab.StateOf(leader), lab.StateOf(lagging));
    }, configuration => configuration with
    {
        Storage = configuration.Storage with
        {
            SnapshotEveryEntries = 10,
            TrailingEntries = 5,
            SnapshotLogPercent = 0,
            SnapshotChunkBytes = 100,
        },
    });

    /// <summary>The newest file with a whole state.</summary>
    private static string? WholeState(KvLab lab, int server) => lab.Disks[server].Volume.Files.Keys.LastOrDefault(
        name => SnapshotHeader.TryParseName(name, out _, out _)
            && !name.EndsWith(SnapshotHeader.ChangesSuffix, StringComparison.Ordinal));
}
