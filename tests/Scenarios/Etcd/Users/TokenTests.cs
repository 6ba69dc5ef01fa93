using RaftKv.Client;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Tokens live while they are used, and a secret that has leaked can be replaced.</summary>
public sealed class TokenTests
{
    private static readonly WatchRequest _watch = new() { CreateRequest = new() { Key = Bytes("k") } };
    private static readonly RangeRequest _get = new() { Key = Bytes("k") };

    [Fact]
    public void A_token_outlives_its_last_use_by_its_time_to_live() => Run(async lab =>
    {
        var token = await lab.LogInAsync("root", RootPassword);
        for (var use = 0; use < 2; use++)
        {
            await Task.Delay(TimeSpan.FromSeconds(59), lab.Platform.Time);
            Assert.Null(await lab.Begin(_get, token: token).End);
        }

        await Task.Delay(TimeSpan.FromSeconds(61), lab.Platform.Time);
        Assert.Equal(
            GrpcStatus.Unauthenticated, (await lab.Begin(_get, token: token).End)?.Status);
    }, tokenTtl: TimeSpan.FromSeconds(60));

    [Fact]
    public void A_token_with_a_fixed_life_ends_although_it_is_used() => Run(async lab =>
    {
        var token = await lab.LogInAsync("root", RootPassword);
        await Task.Delay(TimeSpan.FromSeconds(40), lab.Platform.Time);
        Assert.Null(await lab.Begin(_get, token: token).End);
        await Task.Delay(TimeSpan.FromSeconds(40), lab.Platform.Time);
        Assert.Equal(GrpcStatus.Unauthenticated, (await lab.Begin(_get, token: token).End)?.Status);
    }, tokenTtl: TimeSpan.FromSeconds(60), hasFixedLife: true);

    [Theory]
    [InlineData("bob")]
    [InlineData("Bearer bob")]
    public void A_token_may_follow_the_word_Bearer(string name) => Run(async lab =>
    {
        await lab.AsRootAsync(new AuthUserAddRequest { Name = name, Password = "p" });
        await lab.AsRootAsync(new AuthUserGrantRoleRequest { User = name, Role = "root" });
        var token = await lab.LogInAsync(name, "p");
        Assert.Null(await lab.Begin(_get, token: token).End);
        Assert.Null(await lab.Begin(_get, token: $"Bearer {token}").End);
        Assert.NotNull(await lab.Begin(_get, token: $"Bearer {token}x").End);
    });

    [Fact]
    public void The_certificate_of_a_deleted_user_uses_no_lease() => Run(async lab =>
    {
        await lab.AddUserAsync("eve");
        Assert.Null(await lab.Begin(new LeaseGrantRequest { ID = 7, TTL = 60 }, "eve").End);
        await lab.AsRootAsync(new AuthUserDeleteRequest { Name = "eve" });
        Google.Protobuf.IMessage[] calls =
        [
            new LeaseGrantRequest { TTL = 60 }, new LeaseKeepAliveRequest { ID = 7 }, new LeaseLeasesRequest(),
            new LeaseTimeToLiveRequest { ID = 7 }, new LeaseRevokeRequest { ID = 7 },
        ];
        foreach (var call in calls)
            Assert.Equal(GrpcStatus.PermissionDenied, (await lab.Begin(call, "eve").End)?.Status);
    });

    [Fact]
    public void Root_ends_all_tokens_and_their_streams() => Run(async lab =>
    {
        var token = await lab.LogInAsync("root", RootPassword);
        var byToken = lab.Begin(_watch, token: token).End;
        var byCertificate = lab.Begin(_watch, certificate: "root").End;
        await lab.AddUserAsync("eve");
        Assert.False(byToken.IsCompleted);
        await using var root = await lab.ConnectAsync("root");

        Assert.True(await TokenSecret.ReplaceAsync(root, lab.Platform.Entropy, default));

        Assert.Equal(GrpcStatus.Unauthenticated, (await byToken)?.Status);
        Assert.False(byCertificate.IsCompleted);
        var audited = Assert.Single(lab.Log.Lines, line => line.Contains("Ending all", StringComparison.Ordinal));
        Assert.Matches("root at .*: Ending all tokens: Ok", audited);
        Assert.Equal(
            GrpcStatus.Unauthenticated, (await lab.Begin(_get, token: token).End)?.Status);
        var next = await lab.LogInAsync("root", RootPassword);
        Assert.Null(await lab.Begin(_get, token: next).End);
    });

    [Fact]
    public void No_other_user_ends_them() => Run(async lab =>
    {
        var all =
            new Permission { PermType = Permission.Types.Type.Readwrite, Key = Bytes("\0"), RangeEnd = Bytes("\0") };
        await lab.AddUserAsync("eve", all);
        await using var eve = await lab.ConnectAsync("eve");

        var refusal = await Assert.ThrowsAsync<KvRejectedException>(
            () => TokenSecret.ReplaceAsync(eve, lab.Platform.Entropy, default));

        Assert.Matches("eve at .*: Get of an internal key: Rejected permission denied", lab.Log.Lines[^1]);
        Assert.DoesNotContain("range", refusal.Message, StringComparison.Ordinal);
    });

    [Fact]
    public void A_secret_that_everybody_could_read_signs_no_token() => Run(async lab =>
    {
        await lab.AsRootAsync(new AuthDisableRequest());
        var readable = RestoredUsers.Of(lab.Server.StateMachine).Secret;

        await lab.AsRootAsync(new AuthEnableRequest());

        Assert.NotEqual(readable, RestoredUsers.Of(lab.Server.StateMachine).Secret);
    });
}
