using System.Net;
using System.Reflection;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using Xunit;

namespace Samples;

public sealed class AppHostTests : IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(10));
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory();

    [Fact]
    public async Task TwoInstancesShareALoginACacheAndALockWhileTheLeaderIsStopped()
    {
        await using var app = await StartAsync("AppHost", waitFor: ["web-1", "web-2"]);
        using var cookies = new HttpClientHandler { CookieContainer = new CookieContainer() };
        using var first = new HttpClient(cookies, false) { BaseAddress = app.GetEndpoint("web-1") };
        using var second = new HttpClient(cookies, false) { BaseAddress = app.GetEndpoint("web-2") };
        await ShareAsync(first, second, "tea", soldBefore: 0);

        var endpoints = Enumerable.Range(1, 3).Select(id => app.GetEndpoint($"store-{id}", "raftkv").Authority);
        await using var clerk = RaftKvClient.Connect(string.Join(',', endpoints), "store");
        var leader = $"store-{(await clerk.GetStatusAsync(endpoints.First())).Leader.Value}";
        var stopped = await app.ResourceCommands.ExecuteCommandAsync(leader, KnownResourceCommands.StopCommand);
        Assert.True(stopped.Success);
        await app.ResourceNotifications.WaitForResourceAsync(
            leader, KnownResourceStates.TerminalStates, _deadline.Token);
        await ShareAsync(second, first, "coffee", soldBefore: 10);

        await app.ResourceCommands.ExecuteCommandAsync(leader, KnownResourceCommands.StartCommand);
        await app.ResourceNotifications.WaitForResourceHealthyAsync(
            leader, WaitBehavior.WaitOnResourceUnavailable, _deadline.Token);

        var runs = Path.Combine(app.Services.GetRequiredService<IAspireStore>().BasePath, "raftkv");
        Assert.Single(Directory.GetDirectories(runs));
        await app.StopAsync(_deadline.Token);
        Assert.Empty(Directory.GetDirectories(runs));
    }

    [Fact]
    public async Task ThreeServersOfAClassKeepTheirDataForTheNextRun()
    {
        var job = new { Payload = "send the invoice", Priority = 1 };
        await using (var app = await StartAsync("JobHost", ["jobs", "jobs-1"], $"--Data={_data.FullName}"))
        {
            using var server = app.CreateHttpClient("jobs-1");
            (await server.PostAsJsonAsync("/jobs", job)).EnsureSuccessStatusCode();
        }

        await using var again = await StartAsync("JobHost", ["jobs", "jobs-3"], $"--Data={_data.FullName}");
        using var other = again.CreateHttpClient("jobs-3");
        using var delivery = await other.PostAsync("/deliveries?seconds=60", null, _deadline.Token);
        Assert.Contains(job.Payload, await delivery.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public void PublishingNamesTheManifests()
    {
        var builder = DistributedApplication.CreateBuilder(["--operation", "publish"]);

        var refusal = Assert.Throws<DistributedApplicationException>(() => builder.AddRaftKv("store"));
        Assert.Contains("deploy/kubernetes", refusal.Message, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _deadline.Dispose();
        _data.Delete(recursive: true);
    }

    private static async Task ShareAsync(HttpClient one, HttpClient other, string word, int soldBefore)
    {
        (await one.PostAsync($"/login/{word}", null)).EnsureSuccessStatusCode();
        Assert.Equal(word, await other.GetStringAsync("/me"));

        (await one.PutAsync($"/cart/{word}", null)).EnsureSuccessStatusCode();
        Assert.Equal(word, await other.GetStringAsync("/cart"));

        var sales = Enumerable.Range(0, 10).Select(async number =>
            await (await (number % 2 == 0 ? one : other).PostAsync("/tickets", null)).Content.ReadFromJsonAsync<int>());
        Assert.Equal(Enumerable.Range(soldBefore + 1, 10), (await Task.WhenAll(sales)).Order());
    }

    private async Task<DistributedApplication> StartAsync(string appHost, string[] waitFor, params string[] args)
    {
        var program = Assembly.Load(appHost).EntryPoint!.DeclaringType!;
        var builder = await DistributedApplicationTestingBuilder.CreateAsync(program, args, _deadline.Token);
        var app = await builder.BuildAsync(_deadline.Token);
        await app.StartAsync(_deadline.Token);
        foreach (var resource in waitFor)
            await app.ResourceNotifications.WaitForResourceHealthyAsync(resource, _deadline.Token);
        return app;
    }
}
