using RaftKv.Hosting.Nodes;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class CollectionPausesTests
{
    [Fact]
    public void A_node_advises_a_longer_time_out_once_for_each_pause_that_needs_one()
    {
        using var log = new FakeLogger();
        var pauses = new CollectionPauses(Rig.Ms(300), log.CreateLogger("RaftKv.Node"));

        foreach (var milliseconds in (int[])[0, 299, 420, 420, 700, 950])
            pauses.Note(Rig.Ms(milliseconds));

        Assert.Collection(
            log.Lines,
            line => Assert.Matches("for 420 ms.* is 300 ms.* at least 900 ms", line),
            line => Assert.Matches("for 950 ms.* is 300 ms.* at least 1900 ms", line));
    }
}
