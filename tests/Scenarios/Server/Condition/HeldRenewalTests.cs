using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server.Condition;

/// <summary>Tests that a member which cannot serve leaves the owner of a lease the time for another one.</summary>
public sealed class HeldRenewalTests
{
    private static LeaseKeepAliveRequest Renewal => new() { ID = 7 };

    /// <summary>The member notices the cut after at most two election timeouts.</summary>
    [Theory]
    [InlineData(300, 4, 0.0, 0.8)]
    [InlineData(300, 6, 1.0, 1.1)]
    [InlineData(1000, 8, 0.0, 2.2)]
    [InlineData(1000, 8, 2.1, 1.4)]
    public void A_member_that_is_cut_off_holds_a_renewal_for_a_sixth_of_its_TTL(
        int timeoutMs, int ttl, double after, double longest) => SickLab.Run(timeoutMs, async lab =>
    {
        var stream = await KeepAliveAsync(lab, ttl);
        var cut = lab.SilenceAsync(10);
        await lab.SleepAsync(after);
        var began = lab.World.Now;

        lab.Cluster.HostOf(lab.Sick).Post(() => stream.Send(Renewal));

        Assert.Equal(GrpcStatus.Unavailable, (await stream.End)?.Status);
        Assert.InRange((lab.World.Now - began).TotalSeconds, (ttl / 6.0) - 0.01, longest);
        await cut;
    });

    [Fact]
    public void A_new_stream_that_requires_a_leader_waits_no_longer() => SickLab.Run(async lab =>
    {
        await KeepAliveAsync(lab, ttl: 3);
        var cut = lab.SilenceAsync(10);
        await lab.SleepAsync(2.1);
        var began = lab.World.Now;

        var stream = await lab.OpenAsync(lab.Sick, Renewal, requiresLeader: true);

        Assert.Equal(GrpcStatus.Unavailable, (await stream.End)?.Status);
        Assert.InRange((lab.World.Now - began).TotalSeconds, 0.49, 0.6);
        await cut;
    });

    [Fact]
    public void A_hiccup_ends_no_stream_of_a_long_lease() => SickLab.Run(timeoutMs: 300, async lab =>
    {
        var stream = await KeepAliveAsync(lab, ttl: 20);
        var hiccup = lab.SilenceAsync(2);

        lab.Cluster.HostOf(lab.Sick).Post(() => stream.Send(Renewal));
        await hiccup;
        await lab.SleepAsync(3);

        Assert.Equal((false, 2), (stream.End.IsCompleted, stream.Responses.Count));
    });

    [Fact]
    public void A_renewal_goes_on_waiting_where_all_members_are_slow() => SickLab.Run(async lab =>
    {
        var stream = await KeepAliveAsync(lab, ttl: 6);
        lab.Cluster.Servers.ForEach(server => lab.Hold(server, seconds: 3.5));

        lab.Cluster.HostOf(lab.Sick).Post(() => stream.Send(Renewal));
        await lab.SleepAsync(4.5);

        Assert.Equal((false, 2), (stream.End.IsCompleted, stream.Responses.Count));
    });

    [Fact]
    public void A_member_that_lags_but_reaches_its_leader_waits_for_the_answer() => SickLab.Run(async lab =>
    {
        var stream = await KeepAliveAsync(lab, ttl: 9);
        await lab.FallBehindAsync();
        var began = lab.World.Now;
        lab.Cluster.HostOf(lab.Leader).DiskFaults.HangsUntilTicks = (began + TimeSpan.FromSeconds(1.8)).Ticks;
        lab.Cluster.HostOf(lab.Healthy).DiskFaults.HangsUntilTicks = (began + TimeSpan.FromSeconds(1.8)).Ticks;

        lab.Cluster.HostOf(lab.Sick).Post(() => stream.Send(Renewal));
        await lab.UntilAsync(() => stream.End.IsCompleted || stream.Responses.Count > 1, 3);

        Assert.Equal((false, 2), (stream.End.IsCompleted, stream.Responses.Count));
        Assert.True(lab.World.Now - began > TimeSpan.FromSeconds(1.5));
    });

    /// <summary>Opens a stream as etcd's Go client does, and waits for its first answer.</summary>
    private static async Task<LabCall> KeepAliveAsync(SickLab lab, int ttl)
    {
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, new LeaseGrantRequest { ID = Renewal.ID, TTL = ttl }));
        var stream = await lab.OpenAsync(lab.Sick, Renewal, requiresLeader: true);
        await lab.SleepAsync(0.5);
        Assert.Single(stream.Responses);
        return stream;
    }
}
