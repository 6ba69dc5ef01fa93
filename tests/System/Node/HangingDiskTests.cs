using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.SystemTests.Faults;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Real nodes, one of them with an fsync that never returns.</summary>
[Collection(nameof(RealProcesses))]
public sealed class HangingDiskTests : IDisposable
{
    private readonly NodeProcesses _nodes = new(electionTimeoutMs: 500, canFaultDisks: true);

    public void Dispose() => _nodes.Dispose();

    [DiskFaultFact]
    public async Task A_leader_whose_fsync_hangs_hands_over_and_catches_up_later()
    {
        _nodes.StartAll();
        await using var clerk = _nodes.Connect();
        await clerk.PutAsync("k", "before");
        var (victim, _) = await _nodes.LeaderAsync();

        _nodes.DiskFaults(victim).Set("fsync HANG");
        // On a busy machine, another leader may be elected. Its disk must hang, not that of the old leader.
        await Eventually.HoldsAsync($"n{victim} gives up the leadership because of its disk", async () =>
        {
            await clerk.PutAsync("k", "meanwhile");
            if (Regex.IsMatch(_nodes.Log, $@"node{victim} \| .*its own disk has not finished a flush for"))
                return true;
            var (leader, _) = await _nodes.LeaderAsync();
            if (leader != victim)
            {
                _nodes.DiskFaults(victim).Set();
                victim = leader;
                _nodes.DiskFaults(victim).Set("fsync HANG");
            }

            return false;
        });

        await clerk.PutAsync("k", "after");
        var delay = await Eventually.AnswerAsync(
            async () => (await _nodes.StatusAsync(victim)).DiskDelay, known => known >= TimeSpan.FromSeconds(1));
        Assert.InRange(delay, TimeSpan.FromSeconds(1), TimeSpan.FromHours(1));

        _nodes.DiskFaults(victim).Set();
        await Eventually.HoldsAsync($"n{victim} has stored everything", async () =>
        {
            var status = await _nodes.StatusAsync(victim);
            return status.DiskDelay < TimeSpan.FromSeconds(1) && status.Applied >= status.Commit;
        });
        Assert.Equal("after", await clerk.GetStringAsync("k"));
    }
}
