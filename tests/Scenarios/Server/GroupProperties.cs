using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Starts, fills, stops and deletes the groups of one node in any order, with restarts between.</summary>
public sealed class GroupProperties
{
    public enum Act { Fill, Stop, Delete, DeleteWhileStopping, RestartNode }

    [Property(MaxTest = 50, EndSize = 30)]
    public void Each_group_finds_its_own_entries_and_a_deleted_one_leaves_nothing(Step[] steps) => Rig.Run(async rig =>
    {
        var node = NewNode(rig);
        var running = new SortedDictionary<int, KvServer>();
        var stored = new Dictionary<int, LogIndex>();
        foreach (var step in steps)
        {
            var group = step.Group % 3;
            if (step.Act == Act.RestartNode)
            {
                node.Dispose();
                running.Clear();
                node = NewNode(rig);
            }

            if (!running.TryGetValue(group, out var server))
            {
                server = running[group] = await StartAsync(rig, node, group);
                Assert.Equal(stored.GetValueOrDefault(group, new LogIndex(1)), server.Replica.Raft.LastIndex);
                await rig.SleepAsync(Rig.Moment);
            }

            await ActAsync(rig, server, step.Act);
            stored[group] = server.Replica.Raft.LastIndex;
            if (step.Act is Act.Stop or Act.Delete or Act.DeleteWhileStopping)
                running.Remove(group);
            if (step.Act is Act.Delete or Act.DeleteWhileStopping)
                stored.Remove(group);

            Assert.Equal(!running.ContainsKey(group), server.Replica.IsStopped);
            Assert.Equal(running.Keys, node.Groups.Select(id => id.Value));
            Assert.Equal(stored.Count - running.Count, (await node.FindStoppedAsync()).Count);
            Assert.DoesNotContain(
                await rig.Platform.Disk.ListAsync(),
                name => SnapshotHeader.TryParseName(name, out var owner, out _) && !stored.ContainsKey(owner.Value));
        }
    });

    [Fact]
    public void A_group_cannot_start_twice_with_a_wrong_id_or_on_a_disposed_node() => Rig.Run(async rig =>
    {
        var node = NewNode(rig);
        await StartAsync(rig, node, 0);

        await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(rig, node, 0));
        await Assert.ThrowsAsync<ArgumentException>(() => StartAsync(rig, node, -1));
        await Assert.ThrowsAsync<ArgumentException>(() => StartAsync(rig, node, 1, id: 2));
        node.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => StartAsync(rig, node, 1));
    });

    private static RaftNode NewNode(Rig rig) => new(new LabCluster(rig, 1).OptionsOf(1).Node, rig.Platform);

    private static Task<KvServer> StartAsync(Rig rig, RaftNode node, int group, int id = 1)
    {
        var usual = new LabCluster(rig, 1).OptionsOf(id).Replica;
        var options = usual with { SnapshotEveryEntries = 4, SnapshotLogPercent = 0, TrailingEntries = 0 };
        return KvServer.StartAsync(node, new GroupId(group), options, new KvOptions());
    }

    private static async Task ActAsync(Rig rig, KvServer server, Act act)
    {
        for (var writes = 0; act == Act.Fill && writes < 7; writes++)
        {
            await server.ProposeAsync(LabCluster.Command(KvRequest.Put("k", new byte[2000])));
            await rig.SleepAsync(Rig.Moment / 5);
        }

        var stopping = act is Act.Stop or Act.DeleteWhileStopping ? server.StopAsync() : Task.CompletedTask;
        if (act is Act.Delete or Act.DeleteWhileStopping)
            await server.Node.DeleteGroupAsync(server.Group);
        await stopping;
    }

    public sealed record Step(Act Act, byte Group);
}
