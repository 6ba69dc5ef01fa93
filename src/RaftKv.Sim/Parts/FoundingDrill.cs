using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sim.Etcd;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Starts three members with etcd's flags, one after the other. Each must wait as long as it is in doubt and no longer,
/// and say why. The last one then comes back after it has lost its disk, or its place in the cluster.
/// </summary>
internal sealed class FoundingDrill(Rig rig)
{
    private static readonly TimeSpan _timeout = Rig.Ms(450);

    private readonly LabCluster _lab = new(rig, 3)
    {
        Configure = options => options with
        {
            Replica = new()
            {
                Raft = options.Replica.Raft with { ElectionTimeout = _timeout, HeartbeatInterval = _timeout / 3 },
            },
            Rpc = new() { MaxBackoff = Rig.Ms(20) },
        },
    };

    public async Task RunAsync()
    {
        var toListen = BlankServer.TimeToListen(_lab.OptionsOf(1));
        var first = StartAsync(1);
        await rig.SleepAsync(toListen * 3);
        rig.Says("the log of a lone founder", $"{rig.Lines.SingleOrDefault()}", "a majority of the founders");
        var began = rig.Now;
        var second = await StartAsync(2);
        rig.Between("the wait of the second founder", rig.Now - began, toListen, toListen + Rig.Moment);
        await RequireKnownAsync(await first);
        await RequireKnownAsync(second);

        await RequireRefusalAsync(() => StartAsync(3, token: "other"), "another --initial-cluster");
        var third = await StartAsync(3);
        await RequireKnownAsync(third);
        var stopping = third.StopAsync();
        rig.Require(!await third.Publisher!.WaitUntilKnownAsync(), "a member that stops says that it runs");
        await stopping;
        if (rig.OneIn(2))
            await RequireRefusalAsync(() => StartAsync(3, hasLostDisk: true), "it has run");
        else
            await ReturnAsync([await first, second]);
    }

    private Task<StoreNode> StartAsync(int id, string token = "", bool hasLostDisk = false)
    {
        var profiles =
            _lab.Founders.Members.Select(member => (member.Address, new MemberProfile($"{member.Id}", false)));
        var plan =
            new MemberPlan(new MemberProfile($"n{id}", false), MemberPlan.Founders(profiles, token), IsNew: true);
        var options = new StoreNodeOptions(_lab.OptionsOf(id), "data", fault => rig.Require(false, $"{fault}"));
        return StoreNode.StartAsync(options with { Plan = plan }, _lab.PlatformOf(hasLostDisk ? 0 : id));
    }

    private async Task RequireKnownAsync(StoreNode node)
    {
        var raft = node.Server.Replica.Raft;
        await rig.UntilAsync("an election", () => raft.Leader != NodeId.None, _timeout * 8);
        var known = node.Publisher!.WaitUntilKnownAsync();
        await rig.UntilAsync("telling the cluster that a member runs", () => known.IsCompleted, _timeout * 2);
        var profile = MemberProfile.Of(raft.ConfigurationAt(raft.CommitIndex).Find(raft.Id));
        rig.Require(await known && profile is { HasRun: true }, $"{raft.Id} serves before the cluster knows it");
    }

    private async Task RequireRefusalAsync(Func<Task> start, string reason)
    {
        var refusal = await Rig.FailureOfAsync(start) as MissingStorageException;
        rig.Says("the refusal of a blank member", refusal?.Message, reason);
    }

    /// <summary>No leader calls the third member any more. It must end only if it was removed.</summary>
    private async Task ReturnAsync(StoreNode[] others)
    {
        var isRemoved = rig.OneIn(2);
        var leader = others.Single(node => node.Server.Replica.Raft.Role == Role.Leader).Server;
        if (isRemoved)
            await leader.Replica.ChangeMembershipAsync([new MemberChange(MemberChangeKind.Remove, new NodeId(3))]);
        await rig.SleepAsync(Rig.Moment);
        leader.Dispose();
        var node = await StartAsync(3);
        var limits = new EtcdLimits { HasEtcdFlags = true };
        using var services =
            new EtcdServices(node.Server, node.Options, rig.Platform, limits, new QuickHasher(rig.Platform, () => 0));
        var removals = 0;
        services.Removed += () => removals++;
        await rig.SleepAsync(_timeout * 6);
        rig.Equal("how often a member has learned of its removal", removals, isRemoved ? 1 : 0);
    }
}
