using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Extensions;
using RaftKv.Server;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>Hosts of a user's state machine in this process, on sockets and files.</summary>
[Collection(nameof(Environment.ExitCode))]
public sealed class MachineHostTests : IDisposable
{
    private static readonly GroupId _first = GroupId.First;
    private static readonly GroupId _second = new(1);

    private readonly HostRig _rig = new();
    private readonly List<Sum> _machines = [];

    public void Dispose() => _rig.Dispose();

    [Fact]
    public async Task A_follower_names_the_leader_and_each_server_learns_when_it_gains_or_loses_the_lead()
    {
        IHost[] hosts = [await StartAsync(1, 2, groups: 1, "Start=Init"), await StartAsync(2, 2, 1, "Start=Init")];
        Assert.Equal(5, await AddAsync(hosts, _first, 5));
        var position = Array.FindIndex(hosts, host => GroupsOf(host).IsLeader(_first));
        var follower = GroupsOf(hosts[1 - position]);
        var lost = await GroupsOf(hosts[position]).WaitForLeadershipAsync(_first);
        var gained = follower.WaitForLeadershipAsync(_first);

        var refusal = await follower.ProposeAsync(_first, new byte[] { 1 });

        Assert.Equal((ProposalStatus.NotLeader, position + 1), (refusal.Status, refusal.Leader.Value));
        Assert.Equal(_rig.AddressOf(position + 1), follower.LeaderOf(_first)?.Address);
        Assert.Equal(5, (await follower.QueryAsync(_first, default)).Answer);
        Assert.False(lost.IsCancellationRequested || gained.IsCompleted);
        await HostRig.RunAsync("client", "transfer", $"{2 - position}", "--endpoints", _rig.AddressOf(1));
        var lostAgain = await gained.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.True(lost.IsCancellationRequested);

        await hosts[1 - position].StopAsync();
        Assert.True(lostAgain.IsCancellationRequested);
        Assert.Equal(ProposalStatus.NotLeader, (await follower.ProposeAsync(_first, new byte[] { 1 })).Status);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => follower.WaitForLeadershipAsync(_first));
    }

    [Fact]
    public async Task The_groups_need_no_other_service_so_that_a_logger_or_a_unit_test_can_have_them()
    {
        var services = new ServiceCollection().AddStateMachine(_rig.Section(1, 1, []), (_, _) => new Divider());
        await using var provider = services.BuildServiceProvider();

        var groups = provider.GetRequiredService<HostedGroups<long>>();

        Assert.Equal(ProposalStatus.NotLeader, (await groups.ProposeAsync(_first, new byte[] { 1 })).Status);
        Assert.Equal(ProposalStatus.NotLeader, (await groups.SubmitAsync(_first, new byte[] { 1 })).Status);
        Assert.Equal(ReadStatus.NoLeader, (await groups.ReadAsync(_first, default)).Outcome.Status);
    }

    [Fact]
    public async Task A_machine_whose_disposal_throws_keeps_no_other_one_open()
    {
        Divider[] machines = [new() { FailsToClose = true }, new()];
        var host = await _rig.StartAsync(services => services.AddStateMachine(
            _rig.Section(1, 1, ["Start=Init"]), (_, group) => machines[group.Value], machines.Length));

        await Assert.ThrowsAsync<IOException>(() => host.StopAsync());

        Assert.True(machines[1].IsDisposed);
    }

    [Fact]
    public async Task A_call_that_blocks_its_thread_holds_up_no_other_group_and_its_machine_is_disposed_after_it()
    {
        var host = await StartAsync(1, members: 1, groups: 2, "Start=Init");
        await AddAsync([host], _first, 1);
        using var gate = new ManualResetEventSlim();
        _machines[0].Gate = gate;

        var query = GroupsOf(host).QueryAsync(_first, default);
        await Eventually.HoldsAsync("the query runs", () => _machines[0].IsBlocked);

        Assert.Equal(7, await AddAsync([host], _second, 7));
        var stop = host.StopAsync();
        await Eventually.HoldsAsync("the idle machine is disposed", () => _machines[1].IsDisposed);
        Assert.False(_machines[0].IsDisposed || stop.IsCompleted);
        gate.Set();
        await stop;
        Assert.Equal(1, (await query).Answer);
        Assert.True(_machines[0].IsDisposed);
    }

    [Fact]
    public async Task A_leader_hands_over_before_the_other_services_of_its_host_have_stopped()
    {
        var slow = new SlowStop();
        var leader = await _rig.StartAsync(services => services
            .AddAsyncStateMachine(_rig.Section(1, members: 2, "Start=Init"), (_, _) => Create())
            .AddHostedService(_ => slow));
        var follower = await StartAsync(2, members: 2, groups: 1, "Start=Init");
        await AddAsync([leader, follower], _first, 1);
        await HostRig.RunAsync("client", "transfer", "1", "--endpoints", _rig.AddressOf(1));
        await GroupsOf(leader).WaitForLeadershipAsync(_first);

        var stop = leader.StopAsync();

        await Eventually.HoldsAsync("the other server leads", () => GroupsOf(follower).IsLeader(_first));
        Assert.Equal(3, await AddAsync([follower], _first, 2));
        slow.End.SetResult();
        await stop;
    }

    [Fact]
    public async Task The_health_check_names_a_slow_call_that_holds_up_commands()
    {
        var host = await StartAsync(1, members: 1, groups: 1, "Start=Init");
        await AddAsync([host], _first, 1);
        using var gate = new ManualResetEventSlim();
        _machines[0].Gate = gate;
        var query = GroupsOf(host).QueryAsync(_first, default);
        await Eventually.HoldsAsync("the query runs", () => _machines[0].IsBlocked);
        var command = AddAsync([host], _first, 1);

        var checks = host.Services.GetRequiredService<HealthCheckService>();
        var report = await Eventually.AnswerAsync(
            () => checks.CheckHealthAsync(), each => each.Status == HealthStatus.Unhealthy);

        Assert.Contains("a slow command or query", report.Entries["Raft"].Description, StringComparison.Ordinal);
        gate.Set();
        await Task.WhenAll(query, command);
        await HostRig.UntilHealthyAsync(host);
    }

    [Theory]
    [InlineData("Serve")]
    [InlineData("RecoverWithDataLoss")]
    public async Task The_restored_backup_of_a_store_is_refused(string start)
    {
        var section = _rig.Section(1, members: 1, "Start=Init");
        using (var store = await _rig.StartAsync(services => services.AddRaftKvServer(section)))
        {
            await store.Services.GetRequiredService<Clerk>().PutAsync("key", "value");
            await HostRig.RunAsync("snapshot", "save", FileOf("store"), "--endpoints", _rig.AddressOf(1));
        }

        await HostRig.RunAsync(
            "snapshot", "restore", FileOf("store"), "--id", "1", "--member", $"1={_rig.AddressOf(1)}",
            "--data-directory", FileOf("restored"));

        var refusal = await Assert.ThrowsAnyAsync<IOException>(
            () => StartAsync(1, members: 1, groups: 1, $"Start={start}", $"DataDirectory={FileOf("restored")}"));

        Assert.Contains("the data of a key-value store", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("DataDir=data", "'Raft:DataDir' is no setting .* DataDirectory")]
    [InlineData("MaxValueBytes=100", "Raft:MaxValueBytes: applies only to a store")]
    public async Task A_wrong_setting_is_named(string setting, string reason) => Assert.Matches(
        reason,
        await _rig.RefusalAsync(
            services => services.AddStateMachine(_rig.Section(1, members: 1, setting), (_, _) => new Divider())));

    [Fact]
    public async Task The_backups_of_all_groups_restore_with_the_commands_of_the_manual()
    {
        using (var host = await StartAsync(1, members: 1, groups: 2, "Start=Auto"))
        {
            await AddAsync([host], _first, 3);
            await AddAsync([host], _second, 4);
            foreach (var group in (string[])["0", "1"])
                await HostRig.RunAsync(
                    "snapshot", "save", FileOf(group), "--group", group, "--endpoints", _rig.AddressOf(1));
            await AddAsync([host], _first, 100);
        }

        using (var unflagged = new ProgramProcess("snapshot", "verify", FileOf("0")))
            await unflagged.PrintsAsync("give --state-machine");
        var verdict = await HostRig.RunAsync("snapshot", "verify", FileOf("0"), "--state-machine");
        Assert.Contains("is whole", verdict, StringComparison.Ordinal);
        await HostRig.RunAsync(
            "snapshot", "restore", FileOf("1"), "--state-machine", "--other-group", FileOf("0"), "--id", "1",
            "--member", $"1={_rig.AddressOf(1)}", "--data-directory", FileOf("restored"));

        var restored = await StartAsync(1, members: 1, groups: 2, "Start=Auto", $"DataDirectory={FileOf("restored")}");
        Assert.Equal((4, 5), (await AddAsync([restored], _first, 1), await AddAsync([restored], _second, 1)));
        await HostRig.UntilHealthyAsync(restored);
    }

    [Fact]
    public async Task A_survivor_recovers_all_groups_and_a_new_server_is_ready_when_each_has_added_it()
    {
        using (var survivor = await StartAsync(1, members: 2, groups: 2, "Start=Init"))
        using (var lost = await StartAsync(2, members: 2, groups: 2, "Start=Init"))
        {
            await AddAsync([survivor, lost], _first, 3);
            await AddAsync([survivor, lost], _second, 4);
        }

        (await StartAsync(1, members: 1, groups: 2, "Start=RecoverWithDataLoss")).Dispose();
        await StartAsync(1, members: 1, groups: 2);
        var joiner = await StartAsync(3, members: 1, groups: 2, "Start=Join", $"Members:3={_rig.AddressOf(3)}");

        foreach (var group in (string[])["0", "1"])
        {
            Assert.Equal(HealthStatus.Unhealthy, await HostRig.HealthOfAsync(joiner, "ready"));
            await HostRig.RunAsync(
                "client", "member", "add", "3", _rig.AddressOf(3), "--group", group, "--endpoints", _rig.AddressOf(1));
        }

        await HostRig.UntilHealthyAsync(joiner, "ready");
        await Eventually.EqualsAsync(3, async () => (await GroupsOf(joiner).QueryAsync(_first, default)).Answer);
        await Eventually.EqualsAsync(4, async () => (await GroupsOf(joiner).QueryAsync(_second, default)).Answer);
    }

    [Fact]
    public async Task A_server_that_has_replaced_another_recovers_with_its_usual_settings()
    {
        using (var host = await StartAsync(4, members: 0, groups: 1, "Start=Init", $"Members:4={_rig.AddressOf(1)}"))
            await AddAsync([host], _first, 3);
        var directory = $"DataDirectory={_rig.Directory.File("4")}";

        (await StartAsync(1, members: 1, groups: 1, "Start=RecoverWithDataLoss", directory)).Dispose();

        Assert.Equal(4, await AddAsync([await StartAsync(1, 1, 1, "Start=Auto", directory)], _first, 1));
    }

    [Theory]
    [InlineData("Init")]
    [InlineData("Auto")]
    public async Task A_stop_during_the_start_cancels_the_running_call_and_disposes_the_machine(string start)
    {
        var machine = new Sum { HasEndlessStart = true };
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAsyncStateMachine(_rig.Section(1, members: 1, $"Start={start}"), (_, _) => machine);
        using var host = builder.Build();
        var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        var running = host.RunAsync();
        await Eventually.HoldsAsync("the first call runs", () => machine.IsBlocked);

        lifetime.StopApplication();

        Assert.True(await Record.ExceptionAsync(() => running) is null or OperationCanceledException);
        Assert.True(machine is { IsBlocked: false, IsDisposed: true });
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Another_number_of_groups_is_refused(int groups)
    {
        (await StartAsync(1, members: 1, groups: 2, "Start=Init")).Dispose();

        var refusal = await Assert.ThrowsAnyAsync<IOException>(() => StartAsync(1, members: 1, groups));

        Assert.Contains("its groups are 0, 1", refusal.Message, StringComparison.Ordinal);
        await HostRig.UntilHealthyAsync(await StartAsync(1, members: 1, groups: 2));
    }

    [Fact]
    public async Task A_synchronous_machine_has_metrics_and_its_fault_ends_the_program()
    {
        var host = await _rig.StartAsync(services =>
            services.AddStateMachine(_rig.Section(1, members: 1, "Start=Init"), (_, _) => new Divider(), groups: 2));
        Assert.Equal(25, await AddAsync([host], _second, 4));
        await GroupsOf(host).WaitForLeadershipAsync(_first);

        var metrics = MetricsOf(host);
        Assert.Equal((1, 2), (metrics["etcd_server_is_leader"], metrics["raftkv_groups_led"]));
        await Assert.ThrowsAsync<ArgumentException>(() => GroupsOf(host).ProposeAsync(new GroupId(2), default));
        try
        {
            Assert.Equal(ProposalStatus.Unknown, (await GroupsOf(host).ProposeAsync(_second, new byte[1])).Status);
            await host.WaitForShutdownAsync().WaitAsync(TimeSpan.FromMinutes(1));
            Assert.Equal(1, Environment.ExitCode);
            Assert.False(GroupsOf(host).IsLeader(_first));
        }
        finally
        {
            Environment.ExitCode = 0;
        }
    }

    private static HostedGroups<long> GroupsOf(IHost host) => host.Services.GetRequiredService<HostedGroups<long>>();

    /// <summary>Proposes a number to each host in turn, until one has taken it.</summary>
    private static async Task<long> AddAsync(IHost[] hosts, GroupId group, byte number)
    {
        var attempts = 0;
        var outcome = await Eventually.AnswerAsync(
            () => GroupsOf(hosts[attempts++ % hosts.Length]).ProposeAsync(group, new[] { number }),
            each => each.Status != ProposalStatus.NotLeader);
        Assert.Equal(ProposalStatus.Applied, outcome.Status);
        return outcome.Result;
    }

    private static Dictionary<string, long> MetricsOf(IHost host)
    {
        var values = new Dictionary<string, long>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.IsObservable && instrument.Meter.Scope == host.Services.GetRequiredService<IMeterFactory>())
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => values[instrument.Name] = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }

    private string FileOf(string name) => _rig.Directory.File($"file-{name}");

    private Task<IHost> StartAsync(int id, int members, int groups, params string[] more) => _rig.StartAsync(services =>
    {
        services.AddAsyncStateMachine(_rig.Section(id, members, more), (_, _) => Create(), groups);
        services.AddHealthChecks().AddServerReadiness("ready");
    });

    private Sum Create()
    {
        var machine = new Sum();
        lock (_machines)
            _machines.Add(machine);
        return machine;
    }

    /// <summary>Adds the first byte of each command. All its calls block their thread, as a database's would.</summary>
    private sealed class Sum : IAsyncStateMachine<long>, IDisposable
    {
        private long _sum;

        public ManualResetEventSlim? Gate { get; set; }

        public bool IsBlocked { get; private set; }

        public bool IsDisposed { get; private set; }

        public bool HasEndlessStart { get; init; }

        public async ValueTask ClearAsync(CancellationToken cancellationToken)
        {
            _sum = 0;
            IsBlocked = HasEndlessStart;
            if (HasEndlessStart)
                cancellationToken.WaitHandle.WaitOne(TimeSpan.FromMinutes(1));
            IsBlocked = false;
        }

        public ValueTask<long> ApplyAsync(
            LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
            new(_sum += command.Span[0]);

        public ValueTask<long> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
        {
            IsBlocked = Gate is not null;
            Gate?.Wait(TimeSpan.FromMinutes(1), CancellationToken.None);
            return new(_sum);
        }

        public ValueTask<Stream> CutAsync(CancellationToken cancellationToken) =>
            new(new MemoryStream(BitConverter.GetBytes(_sum)));

        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken) =>
            _sum = new BinaryReader(snapshot).ReadInt64();

        public void Dispose() => IsDisposed = true;
    }

    /// <summary>Stops late, as a web server with a long request does.</summary>
    private sealed class SlowStop : IHostedService
    {
        public TaskCompletionSource End { get; } = new();

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => End.Task;
    }

    private sealed class Divider : IStateMachine<long>, IDisposable
    {
        public bool FailsToClose { get; init; }

        public bool IsDisposed { get; private set; }

        public long Apply(LogIndex index, ReadOnlyMemory<byte> command) => 100 / command.Span[0];

        public long Query(ReadOnlyMemory<byte> query) => 0;

        public ISnapshotCut Cut() => SmallState.Cut(default);

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => { });

        public void Dispose() => IsDisposed = FailsToClose ? throw new IOException("The file cannot be closed.") : true;
    }
}
