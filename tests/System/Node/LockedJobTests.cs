using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>
/// What remains of the job of <c>client lock</c> when the lock is gone. Waiting for the holder also waits for the end
/// of its output, which the job shares.
/// </summary>
[Collection(nameof(RealProcesses))]
public sealed class LockedJobTests(LocalNode node) : IClassFixture<LocalNode>
{
    private const string Work = "sh -c 'sleep 30; echo survived'";
    private const string KillHolder = "kill -s KILL $PPID";

    [LinuxFact]
    public async Task A_job_ends_when_its_holder_is_killed_as_it_starts()
    {
        // The holder may be faster than its job, so there are several tries.
        foreach (var name in (string[])["early1", "early2", "early3"])
            Assert.Empty(await OutputAfterKillAsync(name, $"{KillHolder}; {Work}"));
    }

    [LinuxFact]
    public async Task A_child_ends_although_its_parent_has_ended_before() =>
        Assert.Empty(await OutputAfterKillAsync("orphan", $"({Work} &); sleep 1; {KillHolder}; sleep 30"));

    [LinuxFact]
    public async Task A_child_with_its_own_process_group_ends_when_the_group_of_the_holder_is_killed() =>
        Assert.Empty(await OutputAfterKillAsync("group", $"timeout 60 {Work} & sleep 1; kill -s KILL -- -$PPID"));

    [LinuxFact]
    public async Task A_daemon_that_the_job_has_started_stays()
    {
        const string Job = $"(setsid sh -c 'sleep 6; echo daemon' &); sleep 3; {KillHolder}; {Work}";

        Assert.Equal("daemon\n", await OutputAfterKillAsync("daemon", Job));
    }

    [LinuxFact]
    public async Task A_child_without_a_parent_ends_when_the_lock_is_lost()
    {
        const string Job = $"trap 'echo survived' TERM; ({Work} &); echo begun; sleep 30 & wait";
        using var holder = Start("lost", Job, ttl: 15);
        await holder.PrintsAsync("begun");

        var key = Assert.Single((await node.Clerk.ScanAsync("lost/")).Items);
        await node.Clerk.RevokeLeaseAsync(key.Lease);

        Assert.Equal(1, await holder.ExitCodeAsync());
        Assert.DoesNotContain("survived", holder.Output);
    }

    [LinuxFact]
    public async Task A_job_cleans_up_while_its_lease_lives_and_a_child_that_stays_is_killed()
    {
        const string Child = "env -u LOCK_GUARD sh -c 'trap \"\" TERM; echo begun; sleep 40; echo survived'";
        using var holder = Start("silent", $"trap 'echo cleaned; exit' TERM; {Child} & wait", ttl: 15);
        await holder.PrintsAsync("begun");

        await node.StopAsync();
        try
        {
            await holder.PrintsAsync("is lost");
        }
        finally
        {
            node.Start();
        }

        Assert.Equal(1, await holder.ExitCodeAsync());
        Assert.Contains("cleaned", holder.Output);
        Assert.DoesNotContain("survived", holder.Output);
    }

    private async Task<string> OutputAfterKillAsync(string name, string job)
    {
        using var holder = Start(name, job, ttl: 600);
        Assert.Equal(128 + 9, await holder.ExitCodeAsync());
        return holder.Output;
    }

    /// <summary>Starts a holder with a process group of its own.</summary>
    private ProgramProcess Start(string name, string job, int ttl) => new(
        ["setsid", .. NodeProcess.Program, "client", "--endpoints", node.Address, "--timeout", "120"],
        ["lock", name, "--ttl", $"{ttl}", "--", "sh", "-c", job]);
}
