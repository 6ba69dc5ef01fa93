using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Grows a cluster with etcd's flags from one member to two, and shrinks it again.</summary>
public sealed class MemberCallTests
{
    private const string SecondUrl = "http://host:2";

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3);

    private MemberAddresses? _addresses;

    [Theory]
    [InlineData("one peer URL", SecondUrl, SecondUrl)]
    [InlineData("one peer URL", "unix://a:1")]
    [InlineData("invalid")]
    [InlineData("invalid", SecondUrl + "/")]
    [InlineData("must begin with", "https://host:2")]
    [InlineData("already exists", "http://host:1")]
    public void A_wrong_peer_URL_is_refused(string cause, params string[] urls) => Run(async (_, founder) =>
        Assert.Contains(cause, await founder.ErrorOfAsync(new MemberAddRequest { PeerURLs = { urls } })));

    [Fact]
    public void The_first_member_cannot_join() => Rig.Run(
        rig => Fails.WithAsync<MissingStorageException>("no other member", () => StartAsync(rig, 1, isNew: false)));

    [Fact]
    public void A_second_member_must_be_added_and_must_not_found() => Run(async (rig, founder) =>
    {
        await Fails.WithAsync<MissingStorageException>("member add", () => StartAsync(rig, 2, isNew: false));
        await AddAsync(founder, isLearner: false);
        await Fails.WithAsync<MissingStorageException>("=existing", () => StartAsync(rig, 2, isNew: true));
    });

    [Theory]
    [InlineData(false, "only promote")]
    [InlineData(true, "in sync")]
    public void A_member_that_has_not_started_gets_no_duty(bool isLearner, string cause) => Run(async (_, founder) =>
    {
        var id = await AddAsync(founder, isLearner);

        var removal = new MemberRemoveRequest { ID = founder.Identity.Self };
        Assert.Contains(cause, await founder.ErrorOfAsync(new MemberPromoteRequest { ID = id }));
        Assert.Contains("not enough started members", await founder.ErrorOfAsync(removal));
        Assert.Contains("bad leader transferee", await founder.ErrorOfAsync(new MoveLeaderRequest { TargetID = id }));
        Assert.Null(await founder.ErrorOfAsync(new MemberUpdateRequest { ID = id, PeerURLs = { SecondUrl } }));
    });

    [Fact]
    public void A_learner_serves_only_local_reads_until_it_is_promoted() => Run(async (rig, founder) =>
    {
        var id = await AddAsync(founder, isLearner: true);
        var learner = await StartAsync(rig, 2, isNew: false);
        var range = new RangeRequest { Key = EtcdCalls.Bytes("k") };
        Assert.Contains("not supported for learner", await learner.ErrorOfAsync(range));
        Assert.Contains("not supported for learner", await learner.ErrorOfAsync(new LeaseLeasesRequest()));
        Assert.Null(await learner.ErrorOfAsync(new RangeRequest(range) { Serializable = true }));
        Assert.Null(await learner.ErrorOfAsync(new RaftKv.Etcd.Protocol.SnapshotRequest()));
        Assert.True((await learner.AskAsync<StatusResponse>(new StatusRequest())).IsLearner);

        await founder.AskAsync<MemberPromoteResponse>(new MemberPromoteRequest { ID = id });
        await rig.SleepAsync(Rig.Moment);

        Assert.Null(await learner.ErrorOfAsync(range));
    });

    [Fact]
    public void A_member_is_listed_with_its_name_and_stops_after_its_removal() => Run(async (rig, founder) =>
    {
        var id = await AddAsync(founder, isLearner: false);
        var added = await StartAsync(rig, 2, isNew: false);
        var list = await added.AskAsync<MemberListResponse>(new MemberListRequest { Linearizable = true });
        Assert.Equal(["n1 url1", "n2 url2"], list.Members.Select(each => $"{each.Name} {each.ClientURLs.Single()}"));
        Assert.Contains("not leader", await added.ErrorOfAsync(new MoveLeaderRequest { TargetID = id }));
        var removals = 0;
        added.Removed += () => removals++;

        await founder.AskAsync<MemberRemoveResponse>(new MemberRemoveRequest { ID = id });
        await rig.SleepAsync(_timeout * 6);

        Assert.Equal(1, removals);
        Assert.Contains("server stopped", await added.ErrorOfAsync(new StatusRequest()));
        Assert.Contains("member not found", await founder.ErrorOfAsync(new MemberRemoveRequest { ID = id }));
        Assert.Equal(["host:1"], _addresses!.All);
    });

    [Fact]
    public void A_stranger_may_be_a_new_member_so_the_others_are_asked_at_once() => Run(async (rig, founder) =>
    {
        await AddAsync(founder, isLearner: false);
        await StartAsync(rig, 2, isNew: false);
        await rig.SleepAsync(_timeout * 2);
        Assert.True(_addresses!.Any("host:2".Equals));
        Assert.False(_addresses.AreInDoubt);

        Assert.False(_addresses.Any("stranger".Equals));

        Assert.True(_addresses.AreInDoubt);
        await rig.UntilAsync(() => !_addresses.AreInDoubt, Rig.Moment);
    });

    private static async Task<ulong> AddAsync(EtcdServices founder, bool isLearner)
    {
        var request = new MemberAddRequest { PeerURLs = { SecondUrl }, IsLearner = isLearner };
        var added = (await founder.AskAsync<MemberAddResponse>(request)).Member;
        Assert.Equal(new() { ID = added.ID, PeerURLs = { SecondUrl }, IsLearner = isLearner }, added);
        return added.ID;
    }

    private void Run(Func<Rig, EtcdServices, Task> test) =>
        Rig.Run(async rig => await test(rig, await StartAsync(rig, 1, isNew: true)));

    private async Task<EtcdServices> StartAsync(Rig rig, int id, bool isNew)
    {
        var lab = new LabCluster(rig, count: id);
        var plan = lab.PlanOf(id, isNew);
        _addresses ??= plan.Addresses;
        var node = await lab.StartMemberAsync(id, plan, _timeout);
        var known = node.Publisher!.WaitUntilKnownAsync();
        await rig.UntilAsync(() => known.IsCompleted, _timeout);
        var hasher = new QuickHasher(rig.Platform, () => 0);
        var member = new EtcdServices(node.Server, node.Options, rig.Platform, new() { HasEtcdFlags = true }, hasher);
        await rig.SleepAsync(_timeout / 2);
        return member;
    }
}
