using Xunit;

namespace RaftKv.Consensus.Tests;

public sealed class EffectsTests
{
    /// <summary>The log reuses memory when there are no effects: an overlooked one would read other entries.</summary>
    [Fact]
    public void Any_effect_counts()
    {
        Action<Effects>[] additions =
        [
            effects => effects.Writes.Add(default),
            effects => effects.Messages.Add(default),
            effects => effects.Proposals.Add(default),
            effects => effects.Reads.Add(default),
            effects => effects.Transfers.Add(default),
            effects => effects.SnapshotReads.Add(default),
            effects => effects.SnapshotChunks.Add(default),
            effects => effects.Notices.Add(default),
            effects => effects.Restore = SnapshotId.None,
        ];
        Assert.All(additions, add =>
        {
            var effects = new Effects();
            Assert.True(effects.IsEmpty);
            add(effects);
            Assert.False(effects.IsEmpty);
            effects.Clear();
            Assert.True(effects.IsEmpty);
        });
    }
}
