using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.Checks.Etcd;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>A member that takes a call before it knows that authentication is on.</summary>
public sealed class LaggingMemberTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_waiter_gets_its_lock_only_if_its_token_turns_out_to_be_valid(bool isValid) => Rig.Run(async rig =>
    {
        var lab = new LabCluster(rig, 3) { Etcd = new() { CertificatesLogIn = true } };
        await lab.StartAsync();
        var leader = lab.EtcdOf(lab.Leader);
        var name = EtcdCalls.Bytes("lock");
        var owner = await leader.AskAsync<LockResponse>(new LockRequest { Name = name });
        var lease = await leader.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { TTL = 600 });
        Assert.Null(await leader.ErrorOfAsync(new AuthUserAddRequest { Name = "root", Password = "secret" }));
        Assert.Null(await leader.ErrorOfAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" }));
        await lab.SettleAsync();
        LabCall waiter;
        using (ApplyHold.On(lab.Follower.Replica))
        {
            Assert.Null(await leader.ErrorOfAsync(new AuthEnableRequest()));
            var session = await leader.AskAsync<AuthenticateResponse>(
                new AuthenticateRequest { Name = "root", Password = "secret" });
            var login = new Login("", Token: isValid ? session.Token : "wrong");
            waiter = new LabCall(lab.EtcdOf(lab.Follower), new LockRequest { Name = name, Lease = lease.ID }, login);
            await rig.SleepAsync(Rig.Moment);
            Assert.Equal((false, 0), (waiter.End.IsCompleted, waiter.TokenCheckedAt));
        }

        await rig.SleepAsync(Rig.Moment);
        Assert.Null(await leader.ErrorOfAsync(new UnlockRequest { Key = owner.Key }));

        Assert.Equal(isValid ? null : "etcdserver: invalid auth token", (await waiter.End)?.Message);
    });
}
