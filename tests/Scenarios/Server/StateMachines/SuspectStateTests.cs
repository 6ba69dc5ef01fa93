using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>Release 0.12.0 applies a command that its build refuses, and marks its snapshots as suspect.</summary>
public sealed class SuspectStateTests
{
    private const string Mark = "suspect-0";
    private const long Damaged = 0;

    [Theory]
    [InlineData(1_000, true)]
    [InlineData(5, false)]
    [InlineData(Damaged, true)]
    public void A_marked_directory_opens_whole_after_the_step_that_its_server_names(long last, bool isMarked) =>
        Rig.Run(async rig =>
        {
            var lab = new BuildLab(rig, count: 1) { Configure = BuildLab.WithFrequentSnapshots };
            var server = await lab.StartAsync(1);
            await lab.WritePastSnapshotAsync(1);
            await lab.StopAsync(1);
            long[] fields = [3, 4, last];
            var magic = last == Damaged ? "RKVSUSP?"u8.ToArray() : "RKVSUSP1"u8.ToArray();
            await new SmallFile(Mark, [.. magic], new FormatVersions(1, 1), contentBytes: 24)
                .WriteAsync(lab.DiskOf(1), [.. fields.SelectMany(BitConverter.GetBytes)]);

            if (isMarked)
            {
                var refusal = await Assert.ThrowsAsync<IOException>(() => lab.StartAsync(1));
                Assert.Contains($"delete the file {Mark}", refusal.Message, StringComparison.Ordinal);
                await lab.DiskOf(1).DeleteAsync(Mark);
            }

            Assert.Equal(server.Machine.Text + "a", (await (await lab.StartAsync(1)).SubmitAsync("a")).Result);
            Assert.DoesNotContain(Mark, await lab.DiskOf(1).ListAsync());
        });
}
