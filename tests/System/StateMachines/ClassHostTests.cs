using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Extensions;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Storage;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>Hosts with <c>AddReplicated</c> in this process, on sockets and files.</summary>
[Collection(nameof(Environment.ExitCode))]
public sealed class ClassHostTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _firstPort = LoopbackPorts.First(3);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_new_command_is_rejected_until_every_member_has_it()
    {
        using var upgraded = await StartAsync<NewerCounter>(1, members: 2, "Start=Init", "ElectionTimeoutMs=3000");
        var counter = upgraded.Services.GetRequiredService<ReplicatedClient<NewerCounter>>();
        using (var old = await StartAsync<Counter>(2, members: 2, "Start=Init", "ElectionTimeoutMs=3000"))
        {
            Assert.Equal(1, await counter.CallAsync(c => c.Add(1)));
            await using var clerk = RaftKvClient.Connect($"127.0.0.1:{_firstPort}");
            await clerk.TransferLeadershipAsync(1);
            var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => counter.CallAsync(c => c.Negate()));
            Assert.Contains("Counter has no method 'Negate'", refusal.Message, StringComparison.Ordinal);
            Assert.Equal(3, await counter.CallAsync(c => c.Add(2)));
            await old.StopAsync();
        }

        using var next = await StartAsync<NewerCounter>(2, members: 2);
        Assert.Equal(-3, await counter.CallAsync(c => c.Negate()));
    }

    [Fact]
    public async Task Each_class_of_a_program_has_its_own_clerk_and_a_shared_cluster_id_is_a_warning()
    {
        var log = new FakeLogger();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<ILoggerFactory>(log);
        builder.Services.AddReplicated<Counter>(Options(1, members: 1, "Start=Init"));
        builder.Services.AddReplicated<VersionedCounter>(Options(
            1, members: 1, "Start=Init", $"Members:1=127.0.0.1:{_firstPort + 1}",
            $"DataDirectory={_directory.File("other")}"));
        using var host = builder.Build();
        await host.StartAsync();
        var clerk = host.Services.GetRequiredKeyedService<Clerk>(typeof(VersionedCounter));
        await new ReplicatedClient<VersionedCounter>(clerk).CallAsync(c => c.Add(7));
        var client = host.Services.GetRequiredService<ReplicatedClient<VersionedCounter>>();
        Assert.Equal(8, await client.CallAsync(c => c.Add(1)));
        Assert.Single(log.Lines, line => line.Contains("both have the cluster id", StringComparison.Ordinal));
        Assert.Null(host.Services.GetService<Clerk>());
        await host.StopAsync();
    }

    [Theory]
    [InlineData(null)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_clerk_of_the_only_class_needs_no_key_unless_there_is_another(bool? otherComesFirst)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        var elsewhere = $"127.0.0.1:{_firstPort + 1}";
        if (otherComesFirst == true)
            builder.Services.AddRaftKv(elsewhere);
        builder.Services.AddRaftKvCache().AddReplicated<VersionedCounter>(Options(1, members: 1, "Start=Init"));
        if (otherComesFirst == false)
            builder.Services.AddRaftKv(elsewhere);
        using var host = builder.Build();
        await host.StartAsync();

        var own = host.Services.GetRequiredKeyedService<Clerk>(typeof(VersionedCounter));
        Assert.Equal(otherComesFirst is null, own == host.Services.GetRequiredService<Clerk>());
        Assert.Same(host.Services.GetRequiredService<Clerk>(), host.Services.GetRequiredService<IClerk>());
        if (otherComesFirst is null)
        {
            await host.Services.GetRequiredService<IDistributedCache>().SetStringAsync("cart", "tea");
            Assert.Single((await own.ScanAsync("cache/")).Items);
        }

        await host.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_stop_with_a_snapshot_lets_another_runtime_start_or_recover(bool saves)
    {
        using (var host = await StartAsync<VersionedCounter>(1, 1, "Start=Init", $"SnapshotAtStop={saves}"))
        {
            await host.Services.GetRequiredService<ReplicatedClient<VersionedCounter>>().CallAsync(c => c.Add(7));
            await host.StopAsync();
        }

        var files = new PlainFiles(_directory.File("1"), isReadOnly: false);
        var stored = (await RuntimeFile.ReadAsync(files))!.Value;
        await (stored with { Major = stored.Major - 1 }).TryWriteAsync(files);
        foreach (var start in saves ? [] : (string[])["Start=Auto", "Start=RecoverWithDataLoss"])
        {
            var refusal =
                await Assert.ThrowsAsync<ForeignStorageException>(() => StartAsync<VersionedCounter>(1, 1, start));
            Assert.Contains($"AcceptRuntime to {stored.Major}", refusal.Message, StringComparison.Ordinal);
        }

        using var next = await StartAsync<VersionedCounter>(1, 1, $"AcceptRuntime={(saves ? 0 : stored.Major)}");
        Assert.Equal(
            8, await next.Services.GetRequiredService<ReplicatedClient<VersionedCounter>>().CallAsync(c => c.Add(1)));
        await next.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_culture_that_differs_from_the_default_is_a_warning(bool differs)
    {
        var culture = (CultureInfo)CultureInfo.CurrentCulture.Clone();
        if (differs)
            culture.NumberFormat.NumberDecimalSeparator = ";";
        CultureInfo.CurrentCulture = culture;
        var log = new FakeLogger();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<ILoggerFactory>(log);
        builder.Services.AddReplicated<VersionedCounter>(Options(1, members: 1, "Start=Init"));
        using var host = builder.Build();

        await host.StartAsync();
        await host.StopAsync();

        Assert.Equal(differs, log.Lines.Any(line => line.Contains("runs in the cultures", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_survivor_is_unhealthy_until_its_own_program_has_recovered_it()
    {
        using (var survivor = await StartAsync<Counter>(1, members: 2, "Start=Init"))
        {
            var health = survivor.Services.GetRequiredService<HealthCheckService>();
            using (await StartAsync<Counter>(2, members: 2, "Start=Init"))
            {
                await survivor.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(7));
                await Eventually.HoldsAsync(
                    "it is healthy", async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
            }

            await Eventually.HoldsAsync("it says why it is not", async () =>
                (await health.CheckHealthAsync()).Entries[nameof(Counter)].Description?.Contains(
                    "linearizable_read failed", StringComparison.Ordinal) == true);
        }

        using (var tool = new ProgramProcess(
            "recover", "--accept-data-loss", "--id", "1", "--member", $"1=127.0.0.1:{_firstPort}",
            "--data-directory", _directory.File("1")))
        {
            await tool.PrintsAsync("has commands of a replicated class");
            Assert.NotEqual(0, await tool.ExitCodeAsync());
        }

        (await StartAsync<Counter>(1, members: 1, "Start=RecoverWithDataLoss")).Dispose();
        using var alone = await StartAsync<Counter>(1, members: 1);
        Assert.Equal(8, await alone.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(1)));
    }

    [Fact]
    public async Task A_host_calls_only_its_own_cluster_and_reports_a_listed_member_of_another()
    {
        using var other = await StartAsync<Counter>(1, members: 1, "Start=Init");
        await other.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(100));
        using (var alone = await StartAsync<Counter>(
            2, members: 0, "Start=Init", $"Members:2=127.0.0.1:{_firstPort + 1}"))
            await alone.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(1));

        using var host = await StartAsync<Counter>(2, members: 2);

        Assert.Equal(2, await host.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(1)));
        var health = host.Services.GetRequiredService<HealthCheckService>();
        await Eventually.HoldsAsync("it names the other server", async () =>
            (await health.CheckHealthAsync()).Entries[nameof(Counter)] is { Status: HealthStatus.Degraded } entry
            && entry.Description!.Contains($"127.0.0.1:{_firstPort}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_lone_server_with_a_damaged_log_is_salvaged_by_its_own_program()
    {
        using (var host = await StartAsync<Counter>(1, members: 1, "Start=Init"))
        {
            for (var call = 0; call < 40; call++)
                await host.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(1));
        }

        var file = Directory.GetFiles(_directory.File("1"), "wal-*.log").Single();
        var log = await File.ReadAllBytesAsync(file);
        log[log.AsSpan().LastIndexOfAnyExcept((byte)0) / 4 * 3] ^= 1;
        await File.WriteAllBytesAsync(file, log);

        var refusal = await Assert.ThrowsAsync<IOException>(() => StartAsync<Counter>(1, members: 1));
        Assert.Contains("Start=RecoverWithDataLoss", refusal.Message, StringComparison.Ordinal);
        (await StartAsync<Counter>(1, members: 1, "Start=RecoverWithDataLoss")).Dispose();
        using var again = await StartAsync<Counter>(1, members: 1);
        var counter = again.Services.GetRequiredService<ReplicatedClient<Counter>>();
        Assert.InRange(await counter.CallAsync(c => c.Add(0)), 1, 39);
    }

    [Fact]
    public async Task A_cluster_is_founded_only_on_request_and_only_once()
    {
        var missing = await Assert.ThrowsAsync<IOException>(() => StartAsync<Counter>(1, members: 1));
        Assert.Contains("set Start to Init", missing.Message, StringComparison.Ordinal);
        (await StartAsync<Counter>(1, members: 1, "Start=Init")).Dispose();
        var twice = await Assert.ThrowsAsync<IOException>(() => StartAsync<Counter>(1, members: 1, "Start=Init"));
        Assert.Contains("Leave out Start=Init", twice.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_same_settings_found_restart_and_replace_a_server()
    {
        using var first = await StartAsync<Counter>(1, members: 3, "Start=Auto", "WaitForAllMembers=false");
        var counter = first.Services.GetRequiredService<ReplicatedClient<Counter>>();
        Assert.False(await IsHealthyAsync(first));
        using var second = await StartAsync<Counter>(2, members: 3, "Start=Auto", "WaitForAllMembers=false");
        await Eventually.HoldsAsync("a majority founds the cluster", () => IsHealthyAsync(first));
        Assert.Equal(1, await counter.CallAsync(c => c.Add(1)));
        foreach (var start in (string[])["a late member joins", "it restarts"])
        {
            using var third = await StartAsync<Counter>(3, members: 3, "Start=Auto");
            await Eventually.HoldsAsync(start, () => IsHealthyAsync(third));
            await third.StopAsync();
        }

        await second.StopAsync();
        second.Dispose();
        var swapped = await Assert.ThrowsAnyAsync<IOException>(
            () => StartAsync<Counter>(2, members: 3, "Start=Auto", $"DataDirectory={_directory.File("3")}"));
        Assert.Contains("belongs to node 3", swapped.Message, StringComparison.Ordinal);
        using var again = await StartAsync<Counter>(2, members: 3, "Start=Auto");
        await Eventually.HoldsAsync("the second server is back", () => IsHealthyAsync(again));

        Directory.Delete(_directory.File("3"), recursive: true);
        using (var blank = await StartAsync<Counter>(3, members: 3, "Start=Auto"))
        {
            var stopping = blank.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
            await Eventually.HoldsAsync("it refuses to vote again", () => stopping.IsCancellationRequested);
            Environment.ExitCode = 0;
        }

        await using var clerk = RaftKvClient.Connect($"127.0.0.1:{_firstPort}");
        await SettledChange.MakeAsync(clerk, new(MemberChangeKind.Remove, new NodeId(3)), force: false, default);
        using var replacement = await StartAsync<Counter>(3, members: 3, "Start=Auto");
        await Eventually.HoldsAsync("it has an id", () => Directory.GetFiles(_directory.File("3"), "wal-*").Length > 0);
        var addition = new MemberChange(MemberChangeKind.AddLearner, new NodeId(4), $"127.0.0.1:{_firstPort + 2}");
        await SettledChange.MakeAsync(clerk, addition, force: false, default);
        await Eventually.HoldsAsync("it has joined with a new id", () => IsHealthyAsync(replacement));
        Assert.Equal(3, await counter.CallAsync(c => c.Add(2)));
    }

    [Fact]
    public async Task Other_services_can_call_while_they_stop_and_open_waits_end()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHostedService<Flusher>();
        builder.Services.AddReplicated<VersionedCounter>(Options(1, members: 1, "Start=Init"));
        using var host = builder.Build();
        await host.StartAsync();
        var counter = host.Services.GetRequiredService<ReplicatedClient<VersionedCounter>>();
        await using var watch = counter.WatchAsync(c => c.IsNegative()).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        var next = watch.MoveNextAsync();
        var wait = counter.WaitUntilAsync(c => c.IsNegative());
        await host.StopAsync();
        Assert.False(await next);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => wait);
        Assert.Equal(5, host.Services.GetServices<IHostedService>().OfType<Flusher>().Single().Sum);
    }

    [Fact]
    public async Task The_history_of_a_running_server_can_be_replayed()
    {
        using var host = await StartAsync<VersionedCounter>(
            1, members: 1, "Start=Init", "KeepHistoryMegabytes=32", "SnapshotEveryEntries=20");
        var counter = host.Services.GetRequiredService<ReplicatedClient<VersionedCounter>>();
        foreach (var number in Enumerable.Range(1, 100))
            await counter.CallAsync(c => c.Add(number == 30 ? -1000 : 1));
        Assert.NotEmpty(Directory.GetFiles(_directory.File("1/history"), "*-snapshot-*"));
        using var replay = new ClassReplay<VersionedCounter>(_directory.File("1"));
        Assert.Equal(30, replay.RunUntilFalse(c => !c.IsNegative())?.Number);
    }

    [Fact]
    public async Task The_server_and_its_client_use_TLS()
    {
        var folder = _directory.File("certs");
        using (var certs = new ProgramProcess("certs", folder))
            Assert.True(await certs.ExitCodeAsync() == 0, certs.Output);
        using var host = await StartAsync<Counter>(
            1, members: 1, "Start=Init", $"CaFile={folder}/ca.crt", $"CertFile={folder}/node.crt",
            $"KeyFile={folder}/node.key");
        var counter = host.Services.GetRequiredService<ReplicatedClient<Counter>>();
        Assert.Equal(1, await counter.CallAsync(c => c.Add(1)));

        // Only a server that speaks TLS can complete a handshake, and show its certificate.
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, _firstPort);
        using var certificate = X509Certificate2.CreateFromPemFile($"{folder}/node.crt", $"{folder}/node.key");
        await using var tls = new SslStream(connection.GetStream());
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1",
            ClientCertificates = [certificate],
            RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown),
        });
        Assert.Equal(certificate.RawData, tls.RemoteCertificate!.GetRawCertData());

        await using var plain = RaftKvClient.Connect(
            RaftKvClient.Options($"127.0.0.1:{_firstPort}") with { OperationTimeout = TimeSpan.FromMilliseconds(500) });
        await Assert.ThrowsAnyAsync<ClerkException>(
            () => new ReplicatedClient<Counter>(plain).CallAsync(c => c.Add(1)));
        Assert.Equal(1, await counter.CallAsync(c => c.Add(0)));
    }

    [Fact]
    public async Task Permissions_bind_a_client_by_its_certificate_but_not_the_host()
    {
        var folder = _directory.File("certs");
        using (var certs = new ProgramProcess("certs", folder))
            Assert.True(await certs.ExitCodeAsync() == 0, certs.Output);
        using var host = await StartAsync<VersionedCounter>(
            1, members: 1, "Start=Init", $"CaFile={folder}/ca.crt", $"CertFile={folder}/node.crt",
            $"KeyFile={folder}/node.key", $"ClientCaFile={folder}/client-ca.crt", "Permissions:Query:0=client");
        await using var clerk = RaftKvClient.Connect(RaftKvClient.Options($"127.0.0.1:{_firstPort}") with
        {
            Tls = new()
            {
                CaFile = $"{folder}/ca.crt",
                CertFile = $"{folder}/client.crt",
                KeyFile = $"{folder}/client.key",
            },
        });
        var dashboard = new ReplicatedClient<VersionedCounter>(clerk);

        await host.Services.GetRequiredService<ReplicatedClient<VersionedCounter>>().CallAsync(c => c.Add(1));
        var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => dashboard.CallAsync(c => c.Add(-5)));

        Assert.Contains("'client' may only run queries", refusal.Message, StringComparison.Ordinal);
        Assert.True(await dashboard.CallAsync(c => c.IsPositive()));
    }

    [Theory]
    [InlineData("Id=7", "Id: 7 is not among Members")]
    [InlineData("DataDir=x", "DataDir")]
    [InlineData("Members:one=127.0.0.1:1", "Members: 'one' is no id")]
    [InlineData("ListenAddress=0.0.0.0:7001", "without TLS")]
    [InlineData("KeepHistoryMegabytes=1", "at least 32")]
    [InlineData("KeepShadow=true", "KeepShadow: needs a version")]
    [InlineData("CertFile=x", "CaFile")]
    [InlineData("Start=Init, Join", "Start must be Serve or Init")]
    [InlineData("Start=17", "Start must be Serve or Init")]
    [InlineData("Members:2=", "Members: member 2")]
    public async Task A_wrong_option_is_named(string option, string reason) => Assert.Contains(
        reason,
        (await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync<Counter>(1, 1, option))).Message,
        StringComparison.Ordinal);

    private static async Task<bool> IsHealthyAsync(IHost host) =>
        await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()
            is { Status: HealthStatus.Healthy };

    private IConfiguration Options(int id, int members, params string[] more) => new ConfigurationBuilder()
        .AddCommandLine(
        [
            $"Id={id}", $"DataDirectory={_directory.File($"{id}")}", "ElectionTimeoutMs=1000",
            .. Enumerable.Range(1, members).Select(member => $"Members:{member}=127.0.0.1:{_firstPort + member - 1}"),
            .. more,
        ]).Build();

    private async Task<IHost> StartAsync<T>(int id, int members, params string[] more)
        where T : class, new()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddReplicated<T>(Options(id, members, more));
        var host = builder.Build();
        try
        {
            await host.StartAsync();
            return host;
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    private class Counter
    {
        protected long Sum { get; set; }

        public long Add(long number) => Sum += number;
    }

    [ClassVersion(1)]
    private sealed class VersionedCounter : Counter
    {
        [Query]
        public bool IsNegative() => Sum < 0;

        [Query]
        public bool IsPositive() => Sum > 0;
    }

    private sealed class Flusher(ReplicatedClient<VersionedCounter> counter) : IHostedService
    {
        public long Sum { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            Sum = await counter.CallAsync(c => c.Add(5), cancellationToken);
            await counter.WaitUntilAsync(c => c.IsPositive(), cancellationToken);
        }
    }

    private sealed class NewerCounter : Counter
    {
        public long Negate() => Sum = -Sum;
    }
}
