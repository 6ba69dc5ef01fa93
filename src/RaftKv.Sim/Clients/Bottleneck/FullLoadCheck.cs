using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Writers that each wait for their last answer fill the bottleneck, while another caller renews a lease. All calls
/// can meet their deadlines.
/// </summary>
internal sealed class FullLoadCheck(BottleneckRig rig)
{
    /// <summary>The least number of writes for each writer and flush.</summary>
    private const double LeastShareOfDisk = 0.2;
    private const int RoundsOnDisks = 20;

    private static readonly TimeSpan _timeOnLinks = TimeSpan.FromSeconds(7);
    private static readonly TimeSpan _leaseTime = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan _renewalPause = TimeSpan.FromSeconds(1);

    private int _written;
    private bool _isOver;

    public void Run()
    {
        var settings = rig.Settings;
        var lease = rig.Finish("a lease", () => rig.Operator.GrantLeaseAsync(_leaseTime).AsTask());
        SlowDown();
        // One flush can serve all writers. A link serves one after another.
        var round = rig.HasNarrowLinks ? settings.Step * settings.Writers : settings.Step;
        var rounds = rig.HasNarrowLinks ? (int)Math.Ceiling(_timeOnLinks / round) : RoundsOnDisks;
        var writes = settings.Writers * rounds;
        var terms = rig.Terms;
        rig.Say($"{settings.Writers} writers fill the bottleneck");
        foreach (var writer in Enumerable.Range(0, settings.Writers))
            rig.Begin(() => WriteAsync(writer, rounds));
        rig.Begin(() => RenewAsync(lease.Id));

        var limit = round * rounds / (rig.HasNarrowLinks ? BottleneckRig.LeastShareOfLink : LeastShareOfDisk);
        rig.World.RunUntil(() => _written == writes, limit);
        _isOver = true;
        rig.RequireSameTerms(terms, "a full load");
        rig.Require(
            _written == writes, "a bottleneck does useful work",
            $"{_written} of {writes} writes succeed in {Seconds.Duration(limit)}, "
            + $"although the bottleneck allows all in {Seconds.Duration(round * rounds)}");
        if (rig.HasNarrowLinks)
            rig.RequireSentOnce((long)writes * rig.ValueBytes, "values");
        RequireLease(rig.Finish("the end of the lease", () => rig.Operator.RevokeLeaseAsync(lease.Id).AsTask()));
    }

    private void SlowDown()
    {
        if (rig.HasNarrowLinks)
        {
            rig.LimitLinks(BottleneckSettings.BytesPerSecond);
            return;
        }

        foreach (var host in rig.Cluster.Hosts)
            host.DiskFaults.MeanLatency = rig.Settings.Step;
    }

    private async Task WriteAsync(int writer, int times)
    {
        for (var time = 0; time < times; time++)
        {
            if (await rig.Client.PutAsync(writer, rig.ValueBytes))
                _written++;
        }
    }

    private async Task RenewAsync(long lease)
    {
        while (!_isOver)
        {
            var pause = rig.DelayAsync(_renewalPause);
            RequireLease(await rig.Client.RenewAsync(lease) || _isOver);
            await pause;
        }
    }

    private void RequireLease(bool lives) => rig.Require(
        lives, "a lease lives beside a full load", "the lease has ended, or a renewal has missed its deadline");
}
