using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>A removal that is not committed may be undone, so a member must serve until it is.</summary>
internal static class RemovalDrill
{
    public static async Task RunAsync(Rig rig)
    {
        var options = new LabCluster(rig, 3).OptionsOf(3);
        using var server = await KvServer.StartAsync(options, rig.Platform with { Disk = new LabDisk(rig).Disk });
        var timeout = LabCluster.ElectionTimeout / 4;
        using var state = new MemberState(server, timeout);
        var raft = server.Replica.Raft;
        var others = new Configuration(raft.Configuration.Members.SkipLast(1), raft.Id, raft.Configuration.Founding);
        var term = new Term(1);
        var data = ConfigurationCodec.Encode(others);
        LogEntry[] removal = [new(raft.LastIndex.Next, term, EntryKind.Configuration, data)];
        var append = new AppendEntries(raft.LastIndex, Term.Zero, raft.LastIndex, removal);
        foreach (var commit in new[] { append.Commit, removal[0].Index })
        {
            server.Replica.Receive(new Message(new NodeId(1), raft.Id, term, 1, append with { Commit = commit }));
            await rig.SleepAsync(timeout * 2);
            rig.Equal("whether a member has left", state.Ended.IsCancellationRequested, commit == removal[0].Index);
        }
    }
}
