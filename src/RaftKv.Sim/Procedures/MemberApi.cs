using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary><c>etcdctl member</c>, on the machine of a member.</summary>
internal sealed class MemberApi(Site site)
{
    /// <summary>Makes a call once.</summary>
    /// <returns>The response; null if the call has failed.</returns>
    public IMessage? Call(IMessage request)
    {
        var (machine, call) = (site.Pick(site.Cluster.Nodes), new DirectCall(request));
        machine.Post(async server =>
        {
            var platform = server.Node.Platform;
            using var services = new EtcdServices(
                server, machine.Node!.Options, platform, new EtcdLimits(), new QuickHasher(platform, () => 0));
            site.LastProblem = (await services.RunAsync(MethodPaths.Of(request), call))?.Message ?? "";
        });
        return call.Response;
    }

    /// <summary>Lists the members, as the leader knows them.</summary>
    public IReadOnlyList<Member> List()
    {
        MemberListResponse? list = null;
        site.Insist("etcdctl member list", () =>
            (list = Call(new MemberListRequest { Linearizable = true }) as MemberListResponse) is not null);
        return list!.Members;
    }

    /// <summary>The member at a machine's address; null if there is none.</summary>
    public Member? Find(Machine machine) => List().FirstOrDefault(member => member.PeerURLs.Contains(UrlOf(machine)));

    public static string UrlOf(Machine machine) => $"https://{machine.Address}";

    private sealed class DirectCall(IMessage request) : Call
    {
        public IMessage? Response { get; private set; }

        public override string? Token => null;

        public override bool RequiresLeader => false;

        public override ClientConnection Connection { get; } = new();

        protected override void Add(IMessage response) => Response = response;

        protected override ValueTask<bool> SendAsync() => new(true);

        protected override ValueTask<IMessage?> ReceiveAsync(MessageParser parser) => new(request);
    }
}
