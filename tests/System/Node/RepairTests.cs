using RaftKv.Client;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>A node with damaged data repairs itself from the other members.</summary>
[Collection(nameof(RealProcesses))]
public sealed class RepairTests
{
    [Theory]
    [InlineData("snapshot-*")]
    [InlineData("wal-*.log")]
    public async Task A_node_with_damaged_data_gets_a_snapshot_from_another_member(string damaged)
    {
        using var nodes = new NodeProcesses(electionTimeoutMs: 1000);
        nodes.StartAll();
        await using var clerk = nodes.Connect();
        for (var key = 0; key < 100; key++)
            await clerk.PutAsync($"key{key}", new byte[1000]);
        // A backup makes the node take a snapshot.
        await foreach (var piece in clerk.ReadSnapshotAsync(nodes.Address(1)))
            Assert.False(piece.Data.IsEmpty);
        await clerk.PutAsync("before", "the damage");
        await SameStateAsync(nodes, clerk);
        await nodes.KillAsync(1);
        var file = Directory.GetFiles(nodes.DataDirectory(1), damaged).Single();
        var bytes = await File.ReadAllBytesAsync(file);
        // In the middle of what was written.
        bytes[(Array.FindLastIndex(bytes, written => written != 0) + 1) / 2] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);

        nodes.Start(1);
        await Eventually.HoldsAsync(
            "node 1 has repaired itself",
            () => nodes.Log.Contains("of another member has replaced the damaged data", StringComparison.Ordinal));
        await clerk.PutAsync("after", "the repair");
        await SameStateAsync(nodes, clerk);
    }

    private static Task SameStateAsync(NodeProcesses nodes, Clerk clerk) =>
        Eventually.HoldsAsync("nodes 1 and 2 have the same state", async () =>
        {
            try
            {
                var first = await clerk.GetStatusAsync(nodes.Address(1));
                var second = await clerk.GetStatusAsync(nodes.Address(2));
                return first.Applied == second.Applied && first.Hashes[^1] == second.Hashes[^1];
            }
            catch (ClerkException)
            {
                // The node is still starting.
                return false;
            }
        });
}
