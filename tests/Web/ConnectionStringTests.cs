using System.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry;
using OpenTelemetry.Trace;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.WebTests;

public sealed class ConnectionStringTests
{
    private static readonly string _file = typeof(ConnectionStringTests).Assembly.Location;

    [Theory]
    [InlineData("a:1,[::1]:2", "raftkv")]
    [InlineData(" a:1 , [::1]:2 , a:1,;", "raftkv")]
    [InlineData("a:1,[::1]:2;ClusterId=shop", "shop")]
    [InlineData("clusterid = \"shop\" ; ENDPOINTS = a:1, [::1]:2 ; ", "shop")]
    public void Ordinary_variants_give_the_same_options(string text, string cluster)
    {
        var options = HostWith(text).Configuration.GetRaftKvOptions("store");

        Assert.Equal(["a:1", "[::1]:2"], options.Endpoints);
        Assert.Equal((cluster, null), (options.ClusterId, options.Tls));
    }

    [Fact]
    public void A_string_names_files_and_times()
    {
        var options = HostWith($"a:1;CaFile={_file};CertFile={_file};KeyFile={_file};OperationTimeout=00:01:30")
            .Configuration.GetRaftKvOptions("store");

        Assert.Equal(new TlsOptions { CaFile = _file, CertFile = _file, KeyFile = _file }, options.Tls);
        Assert.Equal(TimeSpan.FromSeconds(90), options.OperationTimeout);
    }

    [Theory]
    [InlineData(null, "is not set")]
    [InlineData("s3cret", "needs Endpoints")]
    [InlineData("ClusterId=s3cret", "needs Endpoints")]
    [InlineData("user:s3cret@a:1", "needs Endpoints")]
    [InlineData("redis://user:s3cret=@a:1", "unknown keyword.")]
    [InlineData("a:1;Password=s3cret", "unknown keyword 'password'")]
    [InlineData("a:1;s3cret", "must have the form")]
    [InlineData("a:1;CaFile=FILE;CertFile=FILE;KeyFile=-----BEGIN s3cret", "KeyFile that is not")]
    [InlineData("a:1;CertFile=FILE;KeyFile=FILE", "needs a CaFile")]
    [InlineData("a:1;CaFile=FILE;CertFile=FILE", "needs both")]
    [InlineData("a:1;CaFile=;CertFile=;KeyFile=", "an empty CaFile")]
    [InlineData("a:1;OperationTimeout=30", "00:00:30")]
    public async Task A_wrong_string_ends_the_start_with_its_name_and_no_value(string? text, string problem)
    {
        var builder = HostWith(text?.Replace("FILE", _file, StringComparison.Ordinal));
        builder.AddRaftKvClient("store");
        using var host = builder.Build();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.StartsWith("The setting ConnectionStrings:store ", failure.Message, StringComparison.Ordinal);
        Assert.Contains(problem, failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", failure.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_client_has_its_store_its_health_check_and_its_traces()
    {
        using var server = await EmbeddedStores.StartAsync();
        var builder = HostWith(await EmbeddedStores.ConnectionStringAsync(server));
        builder.Configuration["ConnectionStrings:other"] = $"{builder.Configuration["ConnectionStrings:store"]}-other";
        builder.AddRaftKvClient("store").AddKeyedRaftKvClient("other", options => options with { TraceEvery = 2 });
        Assert.Throws<InvalidOperationException>(() => builder.AddRaftKvClient("third"));
        var spans = new Spans();
        builder.Services.AddOpenTelemetry().WithTracing(traces => traces.AddProcessor(spans));
        using var host = builder.Build();
        await host.StartAsync();

        await host.Services.GetRequiredService<IClerk>().PutAsync("key", "value");

        Assert.Equal("value", await server.Services.GetRequiredService<Clerk>().GetStringAsync("key"));
        Assert.True(spans.HasPut);
        var checks = (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries;
        Assert.Equal(HealthStatus.Healthy, checks["raftkv-store"].Status);
        Assert.Equal(HealthStatus.Unhealthy, checks["raftkv-other"].Status);
    }

    [Fact]
    public async Task A_test_that_replaces_the_Clerk_needs_no_string()
    {
        await using var store = await TestStore.StartAsync();
        var builder = HostWith(null);
        builder.AddRaftKvClient("store").Services.AddSingleton(store.Clerk);
        using var host = builder.Build();

        await host.StartAsync();

        Assert.Same(store.Clerk, host.Services.GetRequiredService<IClerk>());
    }

    [Fact]
    public void A_name_with_a_hyphen_is_found_with_an_underscore() => Assert.Equal(
        ["a:1"],
        new ConfigurationBuilder().AddCommandLine(["ConnectionStrings:my_store=a:1"]).Build()
            .GetRaftKvOptions("my-store").Endpoints);

    private static HostApplicationBuilder HostWith(string? text)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:store", text)]);
        return builder;
    }

    private sealed class Spans : BaseProcessor<Activity>
    {
        public bool HasPut { get; private set; }

        public override void OnStart(Activity data) => HasPut |= data.DisplayName == "Put";
    }
}
