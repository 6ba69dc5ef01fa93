using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Logins that race with a change of their user, and tokens that are no longer valid.</summary>
public sealed class LoginTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_login_fails_if_its_user_is_locked_out_during_the_hash(bool isDeleted) => UsersLab.Run(async lab =>
    {
        await lab.AsRootAsync(new AuthUserAddRequest { Name = "eve", Password = "p" });
        var login = lab.LogInAsync("eve", "p");

        var lockOut = new AuthUserChangePasswordRequest { Name = "eve" };
        await lab.AsRootAsync(isDeleted ? new AuthUserDeleteRequest { Name = "eve" } : lockOut);

        Assert.False(login.IsCompleted);
        Assert.Null(await login);
    });

    [Fact]
    public void No_part_of_a_token_is_valid_even_for_a_call_without_keys() => UsersLab.Run(async lab =>
    {
        var token = (await lab.LogInAsync("root", UsersLab.RootPassword))!;

        for (var length = 1; length < token.Length; length++)
        {
            var failure = await lab.Begin(new TxnRequest(), token: token[..length]).End;
            Assert.Equal(GrpcStatus.Unauthenticated, failure?.Status);
        }
    });

    [Fact]
    public void A_stream_outlives_its_token() => UsersLab.Run(async lab =>
    {
        var token = await lab.LogInAsync("root", UsersLab.RootPassword);
        var stream = lab.Begin(new LeaseKeepAliveRequest(), token: token);
        await Task.Delay(EtcdLimits.Default.TokenTtl * 2, lab.Platform.Time);
        Assert.NotNull(await lab.Begin(new TxnRequest(), token: token).End);

        stream.Send(new LeaseKeepAliveRequest());
        await Task.Delay(Rig.Moment, lab.Platform.Time);

        Assert.Equal(2, stream.Responses.Count);
    });

    [Fact]
    public void The_use_of_a_token_makes_a_member_forget_those_that_have_ended()
    {
        var began = DateTimeOffset.UnixEpoch;
        var uses = new TokenUses(TimeSpan.FromSeconds(2));
        uses.Add("old", began);
        uses.Add("recent", began.AddSeconds(1));

        uses.Add("new", began.AddSeconds(2));

        Assert.False(uses.IsAlive("old", began));
        Assert.True(uses.IsAlive("recent", began.AddSeconds(2)));
    }
}
