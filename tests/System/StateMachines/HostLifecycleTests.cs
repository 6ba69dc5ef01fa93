using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Extensions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>The order of a server's start, stop and disposal among the other services of a host.</summary>
[Collection(nameof(Environment.ExitCode))]
public sealed class HostLifecycleTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    private readonly HostRig _rig = new();

    public void Dispose() => _rig.Dispose();

    /// <summary>Each round calls three steps from three threads. The next one opens the same directory.</summary>
    [Theory]
    [InlineData("store")]
    [InlineData("class")]
    [InlineData("machine")]
    public async Task Start_stop_and_disposal_may_overlap_in_any_order(string kind)
    {
        // A server that has failed in an earlier test has set it for the whole process.
        Environment.ExitCode = 0;
        await (await _rig.StartAsync(services => Add(services, kind, "Start=Init"))).StopAsync();
        string[] steps = ["start", "stop", "dispose"];
        var orders = from first in steps from second in steps from third in steps select new[] { first, second, third };
        foreach (var (order, isStarted) in orders.SelectMany(order => new[] { (order, false), (order, true) }))
        {
            var host = _rig.Build(builder => Add(builder.Services, kind));
            var server = host.Services.GetServices<IHostedService>().OfType<IHostedLifecycleService>().Single();
            if (isStarted)
                await server.StartAsync(default);

            await Task.WhenAll(order.Select(step => Task.Run(() => RunAsync(step, host, server)))).WaitAsync(_patience);

            host.Dispose();
        }

        await HostRig.UntilHealthyAsync(await _rig.StartAsync(services => Add(services, kind)), "ready");
        Assert.Equal(0, Environment.ExitCode);

        static async Task RunAsync(string step, IHost host, IHostedLifecycleService server)
        {
            if (step == "start")
            {
                var failure = await Record.ExceptionAsync(() => server.StartAsync(default));
                Assert.True(failure is null or OperationCanceledException, $"{failure}");
            }
            else if (step == "stop")
            {
                await server.StoppingAsync(default);
                await server.StoppedAsync(default);
            }
            else
            {
                host.Dispose();
            }
        }
    }

    [Fact]
    public async Task A_second_stop_leaves_the_store_to_a_service_that_is_busy_in_the_first()
    {
        var mayFlush = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var stops = 0;
        var host = await _rig.StartAsync(services => Add(services, "store", "Start=Init").AddHostedService(
            provider => new Service(stop: async () =>
            {
                if (Interlocked.Increment(ref stops) > 1)
                    return;
                await mayFlush.Task;
                await provider.GetRequiredService<Clerk>().PutAsync("flushed", "yes");
            })));

        var both = Task.WhenAll(host.StopAsync(), host.StopAsync());
        await Eventually.HoldsAsync("both stops have reached the service", () => stops == 2);
        mayFlush.SetResult();
        await both;

        Assert.Equal(HealthStatus.Unhealthy, await HostRig.HealthOfAsync(host));
        var next = await _rig.StartAsync(services => Add(services, "store"));
        Assert.Equal("yes", await next.Services.GetRequiredService<Clerk>().GetStringAsync("flushed"));
    }

    [Fact]
    public async Task A_machine_is_disposed_if_a_later_service_fails_to_start()
    {
        var machine = new Machine();

        await Assert.ThrowsAsync<TimeoutException>(() => _rig.StartAsync(services => services
            .AddStateMachine(_rig.Section(1, members: 1, "Start=Init"), (_, _) => machine)
            .AddHostedService(_ => new Service(start: () => throw new TimeoutException()))));

        Assert.True(machine.IsDisposed);
    }

    /// <summary>With three members, one stays down, so that each of the others needs both servers.</summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 2)]
    public async Task An_earlier_service_can_use_the_store_at_a_cold_start(int members, int running)
    {
        foreach (var round in (string[])["first start", "restart"])
        {
            var hosts = await Task.WhenAll(Enumerable.Range(1, running).Select(id => _rig.StartAsync(
                services => services
                    .AddHostedService(provider => new Service(
                        start: async () => await provider.GetRequiredService<Clerk>().PutAsync($"{id}", round)))
                    .AddRaftKvServer(_rig.Section(id, members, "Start=Auto", "WaitForAllMembers=false")))));

            Assert.Equal(round, await hosts[0].Services.GetRequiredService<Clerk>().GetStringAsync($"{running}"));
            await Task.WhenAll(hosts.Select(host => host.StopAsync()));
        }
    }

    [Fact]
    public async Task An_earlier_service_can_call_a_class()
    {
        var count = 0;

        await _rig.StartAsync(services => Add(
            services.AddHostedService(provider => new Service(start: async () =>
                count = await provider.GetRequiredService<ReplicatedClient<Tally>>().CallAsync(tally => tally.Add()))),
            "class", "Start=Init"));

        Assert.Equal(1, count);
    }

    [Theory]
    [InlineData("store")]
    [InlineData("class")]
    [InlineData("machine")]
    public async Task An_earlier_service_can_prepare_the_server(string kind)
    {
        var (directory, backup) = (_rig.Directory.File("1"), _rig.Directory.File("backup"));
        await (await _rig.StartAsync(services => Add(services, kind, "Start=Init"))).StopAsync();
        Directory.Move(directory, backup);

        var host = await _rig.StartAsync(services => Add(
            services.AddHostedService(_ => new Service(start: async () =>
            {
                await Task.Delay(100);
                Directory.Move(backup, directory);
            })),
            kind));

        await HostRig.UntilHealthyAsync(host, "ready");
    }

    [Fact]
    public async Task A_failed_start_for_an_earlier_service_logs_its_cause_and_ends_the_wait()
    {
        var log = new FakeLogger();

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => _rig.StartAsync(services => services
            .AddSingleton<ILoggerFactory>(log)
            .AddHostedService(provider => new Service(
                start: async () => await provider.GetRequiredService<Clerk>().GetAsync("k")))
            .AddRaftKvServer(_rig.Section(1, members: 1))));

        Assert.IsNotType<ClerkUnavailableException>(failure);
        Assert.Contains(log.Stacks, cause => cause.Message.Contains("set Start to Init", StringComparison.Ordinal));
    }

    private IServiceCollection Add(IServiceCollection services, string kind, params string[] more)
    {
        var section = _rig.Section(1, members: 1, more);
        services.AddHealthChecks().AddServerReadiness("ready");
        return kind == "store" ? services.AddRaftKvServer(section)
            : kind == "class" ? services.AddReplicated<Tally>(section)
            : services.AddStateMachine(section, (_, _) => new Machine());
    }

    private sealed class Service(Func<Task>? start = null, Func<Task>? stop = null) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => start?.Invoke() ?? Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => stop?.Invoke() ?? Task.CompletedTask;
    }

    [ClassVersion(1)]
    private sealed class Tally
    {
        private int _count;

        public int Add() => ++_count;
    }

    private sealed class Machine : IStateMachine<long>, IDisposable
    {
        public bool IsDisposed { get; private set; }

        public long Apply(LogIndex index, ReadOnlyMemory<byte> command) => 0;

        public long Query(ReadOnlyMemory<byte> query) => 0;

        public ISnapshotCut Cut() => SmallState.Cut(default);

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => { });

        public void Dispose() => IsDisposed = true;
    }
}
