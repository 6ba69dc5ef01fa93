using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftKv.Consensus;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>The calls of a hosted state machine that wait for a leader, and a stricter limit.</summary>
[Collection(nameof(Environment.ExitCode))]
public sealed class SubmittingHostTests : IDisposable
{
    private static readonly GroupId _first = GroupId.First;
    private static readonly TimeSpan _short = TimeSpan.FromMilliseconds(200);

    private readonly HostRig _rig = new();

    public void Dispose() => _rig.Dispose();

    [Fact]
    public async Task Calls_wait_for_a_leader_until_their_timeout_or_their_cancellation()
    {
        var first = GroupsOf(await StartAsync(1, members: 2, "Start=Init"));
        using var cancelled = new CancellationTokenSource(_short);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => first.SubmitAsync(_first, new byte[] { 100 }, cancelled.Token));
        Assert.Equal(ProposalStatus.NotLeader, (await first.SubmitAsync(_first, new byte[] { 100 }, _short)).Status);
        Assert.Equal(ReadStatus.NoLeader, (await first.ReadAsync(_first, default, _short)).Outcome.Status);
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => first.ReadAsync(_first, default, TimeSpan.Zero));
        var (write, read) = (first.SubmitAsync(_first, new byte[] { 1 }), first.ReadAsync(_first, default));
        var second = GroupsOf(await StartAsync(2, members: 2, "Start=Init"));

        Assert.Equal((1, ReadStatus.Ready), ((await write).Result, (await read).Outcome.Status));
        Assert.Equal(3, (await second.SubmitAsync(_first, new byte[] { 2 })).Result);
    }

    /// <summary>A token runs its newest callback first, so this one lets the loop see the cancellation first.</summary>
    [Fact]
    public async Task A_cancelled_command_throws_although_the_loop_ends_it_first()
    {
        var groups = GroupsOf(await StartAsync(1, members: 2, "Start=Init"));
        await groups.ReadAsync(_first, default, _short);
        using var cancelled = new CancellationTokenSource();
        var call = groups.SubmitAsync(_first, new byte[] { 100 }, cancelled.Token);
        await groups.ReadAsync(_first, default, _short);
        using var delay = cancelled.Token.Register(
            () => SpinWait.SpinUntil(() => call.IsCompleted, TimeSpan.FromSeconds(10)));

        await cancelled.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
    }

    [Fact]
    public async Task A_command_ends_after_its_timeout_although_the_state_machine_blocks_the_loop()
    {
        using var open = new ManualResetEventSlim();
        var host = await _rig.StartAsync(services => services.AddStateMachine(
            _rig.Section(1, members: 1, "Start=Init"), (_, _) => new Sum(largest: 100, open)));
        await GroupsOf(host).ReadAsync(_first, default);

        var outcome = await GroupsOf(host).SubmitAsync(_first, new byte[] { 1 }, TimeSpan.FromSeconds(2));

        open.Set();
        Assert.Equal(ProposalStatus.Unknown, outcome.Status);
        Assert.Equal(1, (await GroupsOf(host).ReadAsync(_first, default)).Answer);
    }

    [Theory]
    [InlineData("Start=Auto")]
    [InlineData("Start=Init")]
    public async Task A_lone_server_takes_a_proposal_right_after_its_first_start(string start)
    {
        var alone = GroupsOf(await StartAsync(1, members: 1, start));

        Assert.Equal(5, (await alone.ProposeAsync(_first, new byte[] { 5 })).Result);
    }

    [Fact]
    public async Task An_earlier_service_can_submit_during_its_own_start()
    {
        var host = await _rig.StartAsync(services => services.AddHostedService<Seeder>()
            .AddStateMachine(_rig.Section(1, members: 1, "Start=Init"), (_, _) => new Sum(largest: 100)));

        Assert.Equal(7, (await GroupsOf(host).ReadAsync(_first, default)).Answer);
    }

    [Fact]
    public async Task A_server_that_fails_after_the_start_of_its_host_answers_its_callers()
    {
        var host = await _rig.StartAsync(services => services.AddStateMachine<long>(
            _rig.Section(1, members: 1, "Start=Auto"), (_, _) => throw new FormatException()));

        var outcome = await GroupsOf(host).SubmitAsync(new byte[] { 1 }, TimeSpan.FromDays(1))
            .WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(ProposalStatus.NotLeader, outcome.Status);
    }

    [Fact]
    public async Task A_setting_accepts_a_stored_command_that_a_stricter_limit_refuses()
    {
        var host = await StartAsync(1, members: 1, "Start=Init");
        await GroupsOf(host).SubmitAsync(_first, new byte[] { 50 });
        await host.StopAsync();

        var stricter = await StartAsync(1, members: 1, "AcceptRefusedThroughEntry=10", largest: 10);

        Assert.Equal(50, (await GroupsOf(stricter).ReadAsync(_first, default)).Answer);
        await HostRig.UntilHealthyAsync(stricter);
    }

    private static HostedGroups<long> GroupsOf(IHost host) => host.Services.GetRequiredService<HostedGroups<long>>();

    private Task<IHost> StartAsync(int id, int members, string start, int largest = 100) => _rig.StartAsync(
        services => services.AddStateMachine(_rig.Section(id, members, start), (_, _) => new Sum(largest)));

    private sealed class Seeder(HostedGroups<long> groups) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) =>
            groups.SubmitAsync(_first, new byte[] { 7 }, cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Sum(int largest, ManualResetEventSlim? open = null) : IStateMachine<long>
    {
        private long _sum;

        public string? WhyUnreadable(ReadOnlyMemory<byte> command) => command.Span[0] > largest ? "too large" : null;

        public long Apply(LogIndex index, ReadOnlyMemory<byte> command)
        {
            open?.Wait(TimeSpan.FromSeconds(20));
            return _sum += command.Span[0];
        }

        public long Query(ReadOnlyMemory<byte> query) => _sum;

        public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(_sum));

        public ISnapshotRestore BeginRestore() => SmallState.Restore(state => _sum = BitConverter.ToInt64(state.Span));
    }
}
