using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Maintenance;
using RaftKv.Sim.Etcd;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Grows a cluster with etcd's flags from one member to two, and shrinks it again, with a mistake before each step. The
/// list must show each stage as etcd does, and no step may wait longer than it needs.
/// </summary>
internal sealed class MemberDrill(Rig rig)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3);

    private readonly LabCluster _lab = new(rig, 2);
    private readonly bool _usesTls = rig.OneIn(2);
    private readonly bool _addsLearner = rig.OneIn(2);

    public async Task RunAsync()
    {
        await rig.RefusesAsync<MissingStorageException>("no other member", () => StartAsync(1, isNew: false));
        var (founder, plan) = await StartAsync(1, isNew: true);
        await RequireListAsync(founder, "n1 url1");
        await rig.RefusesAsync<MissingStorageException>("member add", () => StartAsync(2, isNew: false));
        var id = await AddAsync(founder);
        await rig.RefusesAsync<MissingStorageException>("=existing", () => StartAsync(2, isNew: true));
        var (added, _) = await StartAsync(2, isNew: false);
        if (_addsLearner)
            await PromoteAsync(founder, added, id);
        await RequireListAsync(added, "n1 url1", "n2 url2");
        await CallAsync(added, new MoveLeaderRequest { TargetID = id }, "not leader");
        await DoubtAsync(plan.Addresses);

        var removals = 0;
        added.Removed += () => removals++;
        await CallAsync(founder, new MemberRemoveRequest { ID = id });
        await rig.SleepAsync(_timeout * 6);
        rig.Equal("how often a member has learned of its removal", removals, 1);
        await CallAsync(added, new StatusRequest(), "server stopped");
        await CallAsync(founder, new MemberRemoveRequest { ID = id }, "member not found");
        rig.Same("the addresses of members", plan.Addresses.All, [_lab.AddressOf(1)]);
    }

    private string UrlOf(int id, bool usesTls) => $"{(usesTls ? "https" : "http")}://{_lab.AddressOf(id)}";

    private async Task<(EtcdServices Member, MemberPlan Plan)> StartAsync(int id, bool isNew)
    {
        var server = _lab.OptionsOf(id);
        var raft = server.Replica.Raft with { ElectionTimeout = _timeout, HeartbeatInterval = _timeout / 3 };
        server = server with { Replica = new() { Raft = raft }, Rpc = new() { MaxBackoff = Rig.Ms(20) } };
        var profiles = _lab.Founders.Members.Take(id)
            .Select(member => (member.Address, Profile: new MemberProfile($"{member.Id}", _usesTls))).ToList();
        var profile = profiles[^1].Profile with { ClientUrls = $"url{id}" };
        var plan = new MemberPlan(profile, MemberPlan.Founders(profiles, token: ""), isNew);
        rig.Equal("the profile of a founder", MemberProfile.Of(plan.Initial.Members[^1]), profiles[^1].Profile);
        var options = new StoreNodeOptions(server, "data", fault => rig.Require(false, $"{fault}")) { Plan = plan };
        var node = await StoreNode.StartAsync(options, _lab.PlatformOf(id));
        var known = node.Publisher!.WaitUntilKnownAsync();
        await rig.UntilAsync("publishing a member", () => known.IsCompleted, id == 1 ? Rig.Moment : _timeout * 0.9);

        var hasher = new QuickHasher(rig.Platform, () => 0);
        var member = new EtcdServices(node.Server, node.Options, rig.Platform, new() { HasEtcdFlags = true }, hasher);
        await rig.SleepAsync(_timeout / 2);
        return (member, plan);
    }

    private async Task<ulong> AddAsync(EtcdServices founder)
    {
        var url = UrlOf(2, _usesTls);
        (string[] Urls, string Cause)[] mistakes =
        [
            ([url, url], "one peer URL"), (["unix://a:1"], "one peer URL"), ([], "invalid"), ([url + "/"], "invalid"),
            ([UrlOf(2, !_usesTls)], "must begin with"), ([UrlOf(1, _usesTls)], "already exists"),
        ];
        foreach (var (urls, cause) in mistakes)
            await CallAsync(founder, new MemberAddRequest { PeerURLs = { urls } }, cause);
        rig.Lines.Clear();
        var answer = await CallAsync(founder, new MemberAddRequest { PeerURLs = { url }, IsLearner = _addsLearner });
        rig.Says(
            "the audit log", $"{rig.Lines.Last(line => line["Outcome"] is not null)}", $"at {_lab.AddressOf(2)}: Ok");
        var added = ((MemberAddResponse)answer!).Member;
        rig.Equal("the new member", added, new Member { ID = added.ID, PeerURLs = { url }, IsLearner = _addsLearner });
        await CallAsync(founder, new MemberPromoteRequest { ID = added.ID }, _addsLearner ? "in sync" : "only promote");
        await CallAsync(founder, new MemberRemoveRequest { ID = founder.Identity.Self }, "not enough started members");
        await CallAsync(founder, new MemberUpdateRequest { ID = added.ID, PeerURLs = { url } });
        await CallAsync(founder, new MoveLeaderRequest { TargetID = rig.Any(added.ID, 1UL) }, "bad leader transferee");
        return added.ID;
    }

    private async Task PromoteAsync(EtcdServices founder, EtcdServices learner, ulong id)
    {
        var range = new RangeRequest { Key = EtcdLab.Bytes("k") };
        await CallAsync(learner, range, "not supported for learner");
        await CallAsync(learner, new LeaseLeasesRequest(), "not supported for learner");
        await CallAsync(learner, new RangeRequest(range) { Serializable = true });
        await CallAsync(learner, new SnapshotRequest());
        var status = await CallAsync(learner, new StatusRequest());
        rig.Require(status is StatusResponse { IsLearner: true }, "a learner says that it votes");
        await CallAsync(founder, new MemberPromoteRequest { ID = id });
        await rig.SleepAsync(Rig.Moment);
    }

    /// <summary>A server that is turned away may be a new member, so the others are asked at once.</summary>
    private async Task DoubtAsync(MemberAddresses addresses)
    {
        await rig.SleepAsync(_timeout * 2);
        rig.Require(addresses.Any(_lab.AddressOf(2).Equals) && !addresses.AreInDoubt, "a member is turned away");
        rig.Require(!addresses.Any("stranger".Equals) && addresses.AreInDoubt, "a stranger raises no doubt");
        await rig.UntilAsync("asking for the members", () => !addresses.AreInDoubt, Rig.Moment);
    }

    private async Task RequireListAsync(EtcdServices member, params string[] voters)
    {
        var list = (MemberListResponse)(await CallAsync(member, new MemberListRequest { Linearizable = true }))!;
        var found = list.Members.Where(each => !each.IsLearner);
        rig.Same("the voters", found.Select(each => $"{each.Name} {string.Concat(each.ClientURLs)}"), voters);
    }

    private async Task<IMessage?> CallAsync(EtcdServices member, IMessage request, string? refusal = null)
    {
        var call = new LabCall(member, request, login: null);
        rig.Says(
            $"the end of a {request.Descriptor.Name}", (await call.End)?.Message ?? "success", refusal ?? "success");
        return call.Responses.FirstOrDefault();
    }
}
