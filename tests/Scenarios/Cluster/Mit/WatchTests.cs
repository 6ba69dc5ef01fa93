using System.Globalization;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>History, leases and watches through Clerks, on a simulated cluster.</summary>
public sealed class WatchTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void A_client_reads_old_revisions_until_they_are_compacted() => KvLab.RunFirstSeed(3, lab =>
    {
        var client = lab.NewClient();
        Do(lab, client, async clerk =>
        {
            var first = await clerk.PutAsync("a", "1");
            Assert.Equal(2, first);
            await clerk.PutAsync("a", "2");
            await clerk.DeleteAsync("b");
            Assert.Equal(4, await clerk.PutAsync("b", "3"));

            var old = await clerk.ScanAsync(new KvScan { Revision = first });
            var item = Assert.Single(old.Items);
            Assert.Equal(("a", "1", 2, 2, 1), (
                $"{item.Key}", Text(item.Value), item.CreateRevision, item.ModRevision, item.Version));
            Assert.Equal(2, (await clerk.ScanAsync(new KvScan { CountOnly = true })).Count);

            var result = await clerk.TransactAsync(new KvTransaction(
                [KvCompare.Of("a", KvTarget.Version, KvRelation.Equal, 2)],
                [KvRequest.DeleteRange(new KvScan { Prefix = "a" }), KvRequest.Scan(new KvScan())],
                []));
            Assert.True(result.Succeeded);
            Assert.Equal((1, 1), (result.Results[0].Page!.Count, result.Results[1].Page!.Count));

            await clerk.ExecuteAsync(KvRequest.Compact(4));
            var refused = await Assert.ThrowsAsync<KvRejectedException>(
                () => clerk.ScanAsync(new KvScan { Revision = 3 }).AsTask());
            Assert.Equal(new KvRefusal(KvReason.Compacted, 3, 4), refused.Refusal);
            Assert.Equal(2, (await clerk.ScanAsync(new KvScan { Revision = 4 })).Items.Count);
        });
    });

    [Fact]
    public void A_key_ends_with_its_lease_and_not_before() => KvLab.RunFirstSeed(3, lab =>
    {
        var client = lab.NewClient();
        Do(lab, client, async clerk =>
        {
            var owner = KvScan.Of("owner") with { CountOnly = true };
            var lease = await clerk.GrantLeaseAsync(TimeSpan.FromSeconds(2));
            await clerk.ExecuteAsync(KvRequest.Put("owner", Bytes("me")) with { Lease = lease.Id });
            for (var second = 0; second < 5; second++)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), client.Time);
                Assert.Equal(TimeSpan.FromSeconds(2), await clerk.KeepLeaseAsync(lease.Id));
            }

            Assert.Equal(["owner"], (await clerk.GetLeaseAsync(lease.Id))!.Keys.Select(key => $"{key}"));
            await Task.Delay(TimeSpan.FromSeconds(1.5), client.Time);
            Assert.Equal(1, (await clerk.ScanAsync(owner)).Count);
            await Task.Delay(TimeSpan.FromSeconds(1), client.Time);
            Assert.Equal(0, (await clerk.ScanAsync(owner)).Count);
            Assert.Null(await clerk.KeepLeaseAsync(lease.Id));
            Assert.Null(await clerk.GetLeaseAsync(lease.Id));
            Assert.Empty(await clerk.GetLeasesAsync());
        });
    });

    [Fact]
    public void A_watch_reports_each_change_once_while_leaders_change() => KvLab.Run(3, lab =>
    {
        const int writes = 40;
        var (writer, watcher) = (lab.NewClient(), lab.NewClient());
        var (expected, seen) = (new List<string>(), new List<string>());
        Do(lab, writer, clerk => clerk.PutAsync("k", "0").AsTask());
        var watch = watcher.Begin(async () =>
        {
            await foreach (var change in watcher.Clerk.WatchAsync(new KvScan { Prefix = "k" }, fromRevision: 2))
            {
                seen.Add($"{change.Revision} {change.Key}={Text(change.Item.Value)}");
                if (seen.Count == writes)
                    break;
            }
        });
        expected.Add("2 k=0");
        var job = writer.Begin(async () =>
        {
            for (var i = 1; i < writes; i++)
            {
                var value = i.ToString(CultureInfo.InvariantCulture);
                expected.Add($"{await writer.Clerk.PutAsync($"k{i % 3}", value)} k{i % 3}={value}");
                await writer.Clerk.PutAsync("other", value);
                await Task.Delay(TimeSpan.FromMilliseconds(100), writer.Time);
            }
        });
        while (!job.IsDone)
        {
            lab.Sleep(700);
            if (Enumerable.Range(0, 3).FirstOrDefault(lab.Leads, -1) is var leader and >= 0)
                lab.BeginTransfer(leader, (leader + 1) % 3);
        }

        lab.Await("the last change", () => watch.IsDone, _patience);
        Assert.Equal(expected, seen);
    });

    [Fact]
    public void Ten_thousand_watches_wait_for_one_key_and_hear_of_no_other() => KvLab.RunFirstSeed(1, lab =>
    {
        const int watches = 10_000;
        var client = lab.NewClient();
        Do(lab, client, clerk => clerk.PutAsync("watched", "1").AsTask());
        var server = lab.ServerOf(0)!;
        var answers = new List<KvReply>();
        lab.Hosts[0].Post(() =>
        {
            var watch = KvRequest.Watch(KvScan.Of("watched"), server.StateMachine.Revision + 1, TimeSpan.FromHours(1));
            for (var i = 0; i < watches; i++)
                _ = WaitAsync(new KvCommand(watch, default, new(1), new(1)));
        });
        Do(lab, client, async clerk =>
        {
            for (var i = 0; i < 100; i++)
                await clerk.PutAsync($"other{i}", "1");
        });
        Assert.Equal((watches, 0), (server.Watches.Count, answers.Count));

        Do(lab, client, clerk => clerk.PutAsync("watched", "2").AsTask());
        lab.Await("all answers", () => answers.Count == watches, _patience);
        Assert.Equal(0, server.Watches.Count);
        Assert.All(answers, answer => Assert.Equal("2", Text(Assert.Single(answer.Result.Events!.Changes).Item.Value)));

        async Task WaitAsync(KvCommand watch) => answers.Add(await server.ExecuteAsync(watch));
    });

    [Fact]
    public void A_watch_ends_with_its_connection() => KvLab.RunFirstSeed(1, lab =>
    {
        var client = lab.NewClient();
        lab.Put(client, "other", "1");
        var server = lab.ServerOf(0)!;
        client.Begin(() => Assert.ThrowsAsync<ObjectDisposedException>(
            () => client.Clerk.ReadEventsAsync(KvScan.Of("quiet"), 1000, TimeSpan.FromDays(1)).AsTask()));
        lab.Await("the watch waits", () => server.Watches.Count == 1, _patience);

        Do(lab, client, clerk => clerk.DisposeAsync().AsTask());

        lab.Await("the server forgets the watch", () => server.Watches.Count == 0, _patience);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_watch_that_loses_its_server_waits_only_for_the_rest_of_its_time(bool hangs) => KvLab.Run(3, lab =>
    {
        var client = lab.NewClient();
        lab.Put(client, "other", "1");
        var options = new ClerkOptions
        {
            Endpoints = [lab.AddressOf(0), lab.AddressOf(1), lab.AddressOf(2)],
            ClusterId = SimCluster.ClusterId,
            OperationTimeout = TimeSpan.FromSeconds(10),
        };
        var wait = TimeSpan.FromSeconds(30);
        var watch = client.Begin(async () =>
        {
            await using var clerk = new Clerk(client.Host.Platform!, options);
            var began = client.Time.GetTimestamp();
            var events = await clerk.ReadEventsAsync(KvScan.Of("quiet"), fromRevision: 1, wait);
            Assert.Empty(events.Changes);
            Assert.InRange(client.Time.GetElapsedTime(began), wait, wait + options.OperationTimeout);
        });
        lab.Sleep(wait / 2);
        var host = lab.Hosts[Enumerable.Range(0, 3).Single(server => lab.ServerOf(server)!.Watches.Count == 1)];

        if (hangs)
            host.Pause();
        else
            host.Crash(isPowerLoss: false);

        lab.Await("the end of the watch", () => watch.IsDone, _patience);
        if (hangs)
            host.Resume();
        else
            host.Start();
    });

    [Fact]
    public void A_message_about_the_watch_of_one_key_names_that_key() =>
        Assert.Equal("Watch of 'b'", $"{KvRequest.Watch(KvScan.Of("b"), 1, TimeSpan.Zero)}");

    private static void Do(KvLab lab, KvClient client, Func<Clerk, Task> work)
    {
        var job = client.Begin(() => work(client.Clerk));
        lab.Await("the client's work", () => job.IsDone, _patience);
    }
}
