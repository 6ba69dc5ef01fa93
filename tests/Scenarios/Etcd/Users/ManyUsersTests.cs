using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>A call does not pay for other users and their roles, nor for changes of them that run beside it.</summary>
public sealed class ManyUsersTests
{
    private static readonly RangeRequest _get = new() { Key = Bytes("a"), Serializable = true };

    [Fact]
    public void A_get_with_a_token_allocates_nothing_for_other_users() => Run(async lab =>
    {
        const int Others = 1_000;
        var token = await lab.LogInAsync("root", RootPassword);
        var alone = await AllocatedForGetAsync();
        await using var member = await lab.ConnectAsync(null);
        var users = RestoredUsers.Of(lab.Server.StateMachine);
        for (var other = 0; other < Others; other++)
            users.Users.Insert(0, new User { Name = $"{other}" });

        await member.CompareAndSwapAsync(UserRules.Key, await member.GetAsync(UserRules.Key), users.ToByteArray());

        Assert.InRange(await AllocatedForGetAsync(), 1, alone + Others);

        async Task<long> AllocatedForGetAsync()
        {
            await lab.Begin(_get, token: token).End;
            var before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Null(await lab.Begin(_get, token: token).End);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    });

    [Fact]
    public void No_call_searches_the_lists_of_users_and_roles() => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a"));
        await using var eve = await lab.ConnectAsync("eve");
        // A search allocates nothing and counts no work. It shows by finding nothing.
        var lists = lab.Server.GuardNode().Current!;
        lists.Users.Clear();
        lists.Roles.Clear();

        Assert.Null(await lab.Begin(_get, "eve").End);
        Assert.Null(await lab.Begin(new AuthUserGetRequest { Name = "eve" }, "eve").End);
        Assert.Null(await lab.Begin(new AuthRoleGetRequest { Role = "eve" }, "eve").End);
        Assert.Null(await lab.Begin(_get, token: await lab.LogInAsync("root", RootPassword)).End);
        Assert.Null(await eve.GetAsync("a"));
    });

    [Fact]
    public void Listing_the_permissions_of_a_user_counts_as_work_once() => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a"), Owns("b"), Owns("c"));
        var eve = lab.Server.GuardNode().AccessOf("eve")!;
        var before = lab.Server.Turns.Total;

        eve.MayRead(new());
        eve.MayRead(new());

        Assert.Equal(3, lab.Server.Turns.Total - before);
    });

    [Fact]
    public void A_token_finds_its_user_among_names_that_escape_alike() => Run(async lab =>
    {
        string[] names = ["é", "%C3%A9", "%25C3%25A9", " a.b", "%20a.b", "%"];
        foreach (var name in names)
            await lab.AsRootAsync(new AuthUserAddRequest { Name = name, Password = name });

        foreach (var name in names)
        {
            var call = lab.Begin(new AuthUserGetRequest { Name = name }, token: await lab.LogInAsync(name, name));
            Assert.Null(await call.End);
        }
    });

    [Fact]
    public void A_stream_checks_its_token_again_after_a_change_of_the_users() => Run(async lab =>
    {
        var stream = lab.Begin(new LeaseKeepAliveRequest(), token: await lab.LogInAsync("root", RootPassword));
        await lab.AsRootAsync(new AuthUserChangePasswordRequest { Name = "root", Password = "other" });

        stream.Send(new LeaseKeepAliveRequest());
        stream.EndRequests();

        Assert.Equal(GrpcStatus.Unauthenticated, (await stream.End)?.Status);
        Assert.Single(stream.Responses);
    });

    [Fact]
    public void Concurrent_changes_take_one_entry_each() => Run(async lab =>
    {
        var before = lab.Server.Replica.Raft.LastIndex.Value;

        foreach (var call in AddRoles(lab, 20))
            Assert.Null(await call.End);

        Assert.Equal(before + 20, lab.Server.Replica.Raft.LastIndex.Value);
    });

    [Fact]
    public void A_change_that_waits_keeps_its_cancellation_and_its_deadline() => Run(async lab =>
    {
        // Each change takes a second or more.
        var applying = lab.Server.Turns.Applying;
        applying.PostTurn = turn => lab.Rig.World.After(TimeSpan.FromSeconds(1), () => lab.Rig.Host.Post(turn));
        lab.Server.StateMachine.Applied += (_, _, _) => applying.Spend(lab.Server.Turns.SliceWork);
        var calls = AddRoles(lab, 20);
        await lab.Rig.SleepAsync(Rig.Moment);

        calls[2].Cancel();
        await lab.Rig.SleepAsync(Rig.Moment);
        Assert.True(calls[2].End.IsCompleted);
        await lab.Rig.SleepAsync(RaftKv.Etcd.EtcdLimits.Default.RequestTimeout);
        Assert.True(calls[^1].End.IsCompleted);

        Assert.Equal(GrpcStatus.Unavailable, (await calls[^1].End)?.Status);
        Assert.Null(await calls[3].End);
        await lab.AsRootAsync(new AuthRoleAddRequest { Name = "2" });
    });

    [Fact]
    public void A_change_that_waits_is_refused_once_its_caller_is_no_administrator() => Run(async lab =>
    {
        await lab.AddUserAsync("eve");
        await lab.AsRootAsync(new AuthUserGrantRoleRequest { User = "eve", Role = "root" });

        lab.Begin(new AuthUserRevokeRoleRequest { Name = "eve", Role = "root" }, "root");
        var late = lab.Begin(new AuthRoleAddRequest { Name = "late" }, "eve");

        Assert.Equal(GrpcStatus.PermissionDenied, (await late.End)?.Status);
    });

    private static LabCall[] AddRoles(UsersLab lab, int count) =>
        [.. Enumerable.Range(0, count).Select(role => lab.Begin(new AuthRoleAddRequest { Name = $"{role}" }, "root"))];
}
