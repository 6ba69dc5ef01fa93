using System.Buffers;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Changes the stored users in the ways that only a log of an older release or a snapshot can. The permissions must
/// follow at once, and data that cannot be read must give nobody more.
/// </summary>
internal sealed class StoredUsersDrill(Rig rig)
{
    private readonly LabCluster _cluster = new(rig, 1);

    private KvServer Server => _cluster.Servers[0];

    private bool? MayStrangerRead => Server.Node.Access!.Permits("stranger", KvRequest.Get("k"));

    public async Task RunAsync()
    {
        await _cluster.StartAsync();
        ClerkAccess.Apply(Server, rig.Platform);
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        var withoutUsers = new ArrayBufferWriter<byte>();
        using (var cut = Server.StateMachine.Cut())
        {
            while (cut.WriteNext(withoutUsers))
                continue;
        }

        var enabled = StoredUsers.NextValue(new UserStore { Enabled = true }, rig.Platform.Entropy);
        await WriteAsync(KvRequest.Transact(new([], [KvRequest.Put(UserRules.Key, enabled)], [])), mayRead: false);
        await WriteAsync(KvRequest.DeleteRange(new KvScan()), mayRead: true);
        await WriteAsync(KvRequest.Put(UserRules.Key, enabled), mayRead: false);
        await WriteAsync(KvRequest.Put(UserRules.Key, new byte[] { 0xFF }), mayRead: false);
        await rig.SleepAsync(TimeSpan.FromSeconds(1) + Rig.Moment);
        var repaired = StoredUsers.Parse(Server.StateMachine.Read(UserRules.Key)!.Value.Span);
        rig.Require(repaired is { Enabled: true }, "users that were overwritten are not written back");

        var restore = Server.StateMachine.BeginRestore();
        restore.Read(withoutUsers.WrittenSpan);
        restore.Complete();
        rig.Equal("the permission after a snapshot without users", MayStrangerRead, true);
    }

    private async Task WriteAsync(KvRequest write, bool mayRead)
    {
        var session = (await Server.ProposeAsync(LabCluster.Command(KvRequest.OpenSession))).Result.Session!;
        await Server.ProposeAsync(LabCluster.Command(write) with { ClientId = session.Client });
        rig.Equal($"the permission after {write}", MayStrangerRead, mayRead);
    }
}
