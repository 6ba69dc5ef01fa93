using RaftKv.Server;
using RaftKv.Startup;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>Starts the nodes of a <see cref="LabCluster"/> as etcd's flags do.</summary>
internal static class FlaggedMembers
{
    public static MemberPlan PlanOf(this LabCluster lab, int id, bool isNew = true, string token = "")
    {
        var all = lab.Founders.Members.Select(member => (member.Address, new MemberProfile($"{member.Id}", false)));
        var own = new MemberProfile($"n{id}", false) with { ClientUrls = $"url{id}" };
        return new MemberPlan(own, MemberPlan.Founders(all, token), isNew);
    }

    public static KvServerOptions MemberOptionsOf(this LabCluster lab, int id, TimeSpan timeout)
    {
        var server = LabCluster.WithTimeout(lab.OptionsOf(id), timeout);
        return server with { Replica = new() { Raft = server.Replica.Raft }, Rpc = new() { MaxBackoff = Rig.Ms(20) } };
    }

    public static Task<StoreNode> StartMemberAsync(
        this LabCluster lab, int id, MemberPlan plan, TimeSpan timeout, bool hasLostDisk = false)
    {
        var server = lab.MemberOptionsOf(id, timeout);
        var options = new StoreNodeOptions(server, "data", fault => Assert.Fail($"{fault}")) { Plan = plan };
        return StoreNode.StartAsync(options, lab.PlatformOf(hasLostDisk ? 0 : id));
    }
}
