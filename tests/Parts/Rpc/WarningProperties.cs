using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>Gives events at any rate to the parts that limit what an operator sees.</summary>
public sealed class WarningProperties
{
    private static readonly TimeSpan _longPause = TimeSpan.FromHours(1);

    [Property]
    public void Each_warning_is_shown_or_counted_once(byte[] pauses) => Rig.Run(async rig =>
    {
        var warnings = new ThrottledWarnings(rig.Platform.Logging.CreateLogger("test"), rig.Platform.Time, "Closed");

        foreach (var pause in pauses.Select(each => Rig.Ms(50 * each)).Append(_longPause))
        {
            await rig.SleepAsync(pause);
            warnings.Add("n2", "why");
        }

        Assert.Equal(pauses.Length + 1, rig.Lines.Sum(line => 1 + ((long?)line["Others"] ?? 0)));
    });

    [Fact]
    public void A_node_remembers_few_refused_servers_and_not_for_ever() => Rig.Run(async rig =>
    {
        var refused = new RefusedServers(rig.Platform.Time);
        for (var id = 1; id <= 1000; id++)
            refused.Add(new RefusedServer(new NodeId(id), "address", "why"));

        refused.Forget(new NodeId(1), "address");
        refused.Forget(new NodeId(2), "another address");

        Assert.Equal(new NodeId(2), refused.Latest[0].Id);
        Assert.DoesNotContain(refused.Latest, server => server.Id.Value > 100);
        await rig.SleepAsync(_longPause);
        Assert.Empty(refused.Latest);
    });
}
