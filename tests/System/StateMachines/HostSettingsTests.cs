using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Etcd;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>The settings of a server in a host, and the settings that a host takes from its own store.</summary>
public sealed class HostSettingsTests : IDisposable
{
    private readonly HostRig _rig = new();

    public void Dispose() => _rig.Dispose();

    [Fact]
    public async Task Settings_count_as_they_are_at_the_start()
    {
        var used = _rig.Directory.File("later");
        var section = _rig.Section(1, members: 1);
        var host = _rig.Build(builder => builder.Services.AddRaftKvServer(section));
        (section["Start"], section["DataDirectory"]) = ("Init", used);

        await host.StartAsync();

        Assert.Equal([used], Directory.GetDirectories(Path.GetDirectoryName(used)!));
    }

    [Fact]
    public async Task The_quota_and_the_size_of_values_apply_and_the_advised_setting_helps()
    {
        var value = new byte[2 << 20];
        var small = await StartStoreAsync("Start=Init", "MaxStoreMegabytes=3", "MaxValueBytes=3000000");
        await ClerkOf(small).PutAsync("first", value);

        var refusal = await Assert.ThrowsAsync<KvRejectedException>(
            async () => await ClerkOf(small).PutAsync("second", value));

        Assert.Contains("raise MaxStoreMegabytes", refusal.Message, StringComparison.Ordinal);
        await small.StopAsync();
        await ClerkOf(await StartStoreAsync("MaxStoreMegabytes=5", "MaxValueBytes=3000000")).PutAsync("second", value);
    }

    [Theory]
    [InlineData(false, "the store is full")]
    [InlineData(true, "the alarm NOSPACE is raised")]
    public async Task A_full_store_is_degraded_and_stays_ready(bool hasAlarm, string cause)
    {
        // Only a history without a limit raises the alarm, which stays until it is disarmed.
        var history = $"MaxHistoryMegabytes={(hasAlarm ? 0 : 1)}";
        var section = _rig.Section(1, members: 1, "Start=Init", "MaxStoreMegabytes=1", history);
        var api = new EtcdOptions { EndPoint = new IPEndPoint(IPAddress.Loopback, _rig.SparePort) };
        var host = await _rig.StartAsync(services =>
            services.AddRaftKvServer(section).AddEtcdApi(api).AddHealthChecks().AddServerReadiness("ready"));
        await ClerkOf(host).PutAsync("first", new byte[600_000]);
        await HostRig.UntilHealthyAsync(host);

        await Assert.ThrowsAsync<KvRejectedException>(
            async () => await ClerkOf(host).PutAsync("second", new byte[600_000]));

        await Eventually.EqualsAsync(HealthStatus.Degraded, () => HostRig.HealthOfAsync(host));
        var checks = (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries;
        Assert.Contains(cause, checks["Raft"].Description, StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Healthy, checks["ready"].Status);
        await ClerkOf(host).DeleteAsync("first");
        await Eventually.EqualsAsync(
            hasAlarm ? HealthStatus.Degraded : HealthStatus.Healthy, () => HostRig.HealthOfAsync(host));
    }

    [Fact]
    public async Task A_host_may_listen_at_any_free_port() =>
        await HostRig.UntilHealthyAsync(await StartStoreAsync("Start=Init", "ListenAddress=127.0.0.1:0"));

    [Fact]
    public async Task A_missing_section_is_named()
    {
        var section = new ConfigurationBuilder().Build().GetSection("RaftKv");

        Assert.Equal(
            "The section 'RaftKv' is missing or empty. A server needs Id, Members and DataDirectory.",
            await _rig.RefusalAsync(services => services.AddRaftKvServer(section)));
    }

    [Fact]
    public async Task Several_problems_make_one_list()
    {
        var section = _rig.Section(1, members: 1, "LeaseReads=yes", "PreVote=no");

        Assert.Matches(
            @"^Raft:LeaseReads must be true or false, but is 'yes'; Raft:PreVote must be .*, but is 'no'\.$",
            await _rig.RefusalAsync(services => services.AddRaftKvServer(section)));
    }

    [Fact]
    public async Task Values_beyond_their_memory_are_on_the_disk_and_outlast_a_restart()
    {
        string[] limits = ["MaxStoreMegabytes=64", "ValueMemoryMegabytes=1"];
        var host = await StartStoreAsync(["Start=Init", .. limits]);
        for (var key = 0; key < 32; key++)
            await ClerkOf(host).PutAsync($"{key}", ValueOf(key));
        await host.StopAsync();

        var restarted = await StartStoreAsync(limits);

        for (var key = 0; key < 32; key++)
            Assert.Equal(ValueOf(key), await ClerkOf(restarted).GetStringAsync($"{key}"));
        var role = (StoreRole)ServerRegistration.AllHosts(restarted.Services).Single().Role;
        Assert.InRange(role.Values!.Bytes, 1, 2 << 20);

        static string ValueOf(int key) => new((char)('A' + key), 256 << 10);
    }

    [Fact]
    public async Task Settings_from_the_own_store_survive_a_cold_start_and_gate_the_readiness()
    {
        IHost[] first = await Task.WhenAll(StartAsync(1, "Start=Init"), StartAsync(2, "Start=Init"));
        await ClerkOf(first[0]).PutAsync("config/Banner/Text", "Sale");
        await Eventually.HoldsAsync("the change arrives", () => BannerOf(first[1]) == "Sale");
        await Task.WhenAll(first.Select(host => host.StopAsync()));

        var alone = await StartAsync(1);
        using var mayListen = new ManualResetEventSlim();
        alone.Services.GetRequiredService<IConfiguration>().GetReloadToken()
            .RegisterChangeCallback(_ => mayListen.Wait(TimeSpan.FromMinutes(1)), null);
        Assert.Null(BannerOf(alone));
        var second = await StartAsync(2);

        var checks = alone.Services.GetRequiredService<HealthCheckService>();
        await Eventually.HoldsAsync("only the settings keep it unready", async () =>
            (await checks.CheckHealthAsync()).Entries["ready"]
                is { Status: HealthStatus.Unhealthy, Description: "the settings 'config/' are not loaded yet" });
        mayListen.Set();
        await Task.WhenAll(HostRig.UntilHealthyAsync(alone, "ready"), HostRig.UntilHealthyAsync(second, "ready"));
        Assert.Equal(("Sale", "Sale"), (BannerOf(alone), BannerOf(second)));

        async Task<IHost> StartAsync(int id, params string[] more)
        {
            var host = _rig.Build(builder =>
            {
                builder.AddRaftKvServerConfiguration("config/");
                builder.Services.AddRaftKvServer(_rig.Section(id, members: 2, ["ElectionTimeoutMs=300", .. more]));
                builder.Services.AddHealthChecks().AddServerReadiness("ready");
            });
            await host.StartAsync();
            return host;
        }
    }

    [Fact]
    public async Task The_host_of_a_class_has_the_settings_of_several_prefixes_when_it_has_started()
    {
        using (var first = Build("Start=Init"))
        {
            await first.StartAsync();
            var clerk = first.Services.GetRequiredKeyedService<Clerk>(typeof(Tally));
            await clerk.PutAsync("all/Banner/Text", "Sale");
            await clerk.PutAsync("shop/Currency", "EUR");
        }

        using var host = Build();
        await host.StartAsync();

        Assert.Equal(("Sale", "EUR"), (BannerOf(host), host.Services.GetRequiredService<IConfiguration>()["Currency"]));

        IHost Build(params string[] more) => new HostBuilder()
            .ConfigureServices(services => services.AddReplicated<Tally>(_rig.Section(1, members: 1, more)))
            .AddRaftKvServerConfiguration("all/").AddRaftKvServerConfiguration("shop/").Build();
    }

    [Fact]
    public async Task Settings_from_an_own_store_need_a_server()
    {
        var host = _rig.Build(builder => builder.AddRaftKvServerConfiguration("config/"));

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.Contains("Call AddRaftKvServer", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_source_for_another_store_names_the_one_for_an_own_store_when_it_gives_up()
    {
        var options = RaftKvClient.Options(_rig.AddressOf(1)) with { OperationTimeout = TimeSpan.FromSeconds(0.2) };

        var failure = Assert.Throws<ClerkUnavailableException>(
            () => new ConfigurationBuilder().AddRaftKv(options, "config/").Build());

        Assert.Matches($"{_rig.AddressOf(1)}.*AddRaftKvServerConfiguration", failure.Message);
    }

    private static Clerk ClerkOf(IHost host) => host.Services.GetRequiredService<Clerk>();

    private static string? BannerOf(IHost host) => host.Services.GetRequiredService<IConfiguration>()["Banner:Text"];

    private Task<IHost> StartStoreAsync(params string[] more) =>
        _rig.StartAsync(services => services.AddRaftKvServer(_rig.Section(1, members: 1, more)));

    [ClassVersion(1)]
    private sealed class Tally
    {
        private int _count;

        public int Add() => ++_count;
    }
}
