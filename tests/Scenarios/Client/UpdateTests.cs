using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>Reading, changing and writing a key in one call.</summary>
public sealed class UpdateTests
{
    [Fact]
    public async Task Concurrent_updates_lose_no_change()
    {
        await using var store = await TestStore.StartAsync();

        var written = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => store.Clerk.UpdateStringAsync("k", text => text + "x").AsTask()));

        Assert.Equal(Enumerable.Range(1, 20), written.Select(text => text!.Length).Order());
        Assert.Equal(new string('x', 20), await store.Clerk.GetStringAsync("k"));
    }

    [Fact]
    public async Task An_update_keeps_the_lease_and_tells_an_empty_value_from_an_absent_key()
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;
        var lease = await clerk.GrantLeaseAsync(TimeSpan.FromMinutes(1));
        await clerk.ExecuteAsync(KvRequest.Put("k", "1") with { Lease = lease.Id });

        Assert.Equal("", await clerk.UpdateStringAsync("k", _ => ""));
        Assert.Equal(lease.Id, Assert.Single((await clerk.ScanAsync("k")).Items).Lease);
        Assert.Null(await clerk.UpdateStringAsync("k", text => text == "" ? null : "wrong"));
        Assert.Empty((await clerk.ScanAsync("k")).Items);
        Assert.Equal("absent", await clerk.UpdateStringAsync("k", text => text ?? "absent"));
    }

    [Fact]
    public async Task An_update_of_unknown_outcome_is_not_repeated()
    {
        await using var store = await TestStore.StartAsync();
        store.LoseNextAnswer(store.Clerk);

        await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(
            () => store.AdvanceUntilAsync(store.Clerk.UpdateStringAsync("k", text => text + "x")));

        Assert.Equal("x", await store.CreateClerk().GetStringAsync("k"));
    }

    [Fact]
    public void An_update_that_always_loses_gives_up_after_the_time_out() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        var clerk = new Clerk(rig.Platform, new ClerkOptions
        {
            ClusterId = RaftKv.Sim.Cluster.SimCluster.ClusterId,
            Endpoints = [cluster.AddressOf(1)],
            OperationTimeout = Rig.Ms(50),
        });
        await clerk.PutAsync("k", "theirs");

        var failure = await Assert.ThrowsAsync<ClerkUnavailableException>(
            () => clerk.UpdateStringAsync("k", Interfere).AsTask());

        Assert.Contains("others changed the key first", failure.Message, StringComparison.Ordinal);
        Assert.Equal("theirs", await clerk.GetStringAsync("k"));

        string Interfere(string? text)
        {
            _ = clerk.PutAsync("k", "theirs").AsTask();
            return "ours";
        }
    });
}
