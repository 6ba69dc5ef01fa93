using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Search;

/// <summary>A schedule of the core that violates a property.</summary>
internal sealed record CoreFinding(ulong Seed, CoreSettings Settings);

/// <summary>
/// Searches for a schedule of the core that violates a property. The core cannot be copied, so each schedule runs from
/// the start. The same arguments give the same search.
/// </summary>
/// <param name="seed">Determines all random choices.</param>
/// <param name="budget">The number of steps after which no further schedule begins.</param>
internal sealed class Explorer(ulong seed, long budget)
{
    /// <summary>The duration of faults in <see cref="Exhaust(int)"/>. It is enough for an election.</summary>
    public const int ExhaustedDurationMs = 400;

    private const int MostNewDeviations = 5;
    private const int WatchedMs = 3 * CoreSettings.ElectionTimeoutMs;

    private static readonly DeviationKind[] _kinds = Enum.GetValues<DeviationKind>();
    private static readonly int[] _longestDurationsMs = [4, 150, 400, 1000];

    private readonly IDecisions _choose = new Decisions(seed).Stream(Lanes.Settings);
    private readonly StateArchive _clusters = new();
    private readonly StateArchive _servers = new();
    private readonly StateArchive _messages = new();
    private volatile bool _isStopped;

    public long Steps { get; private set; }

    public long Schedules { get; private set; }

    /// <summary>The number of different <see cref="AbstractState"/>s that <see cref="Search"/> has kept.</summary>
    public int States => _clusters.Count + _servers.Count + _messages.Count;

    public Situations Situations { get; } = new();

    public ReachedRules Rules { get; } = new();

    public CoreFinding? Finding { get; private set; }

    private bool IsOver => Finding is not null || Steps >= budget || _isStopped;

    /// <summary>Ends the search after the current schedule. Any thread may call this.</summary>
    public void Stop() => _isStopped = true;

    /// <summary>Runs all schedules of three voters with so many deviations, with leases and without.</summary>
    /// <returns>False if a finding or the budget has ended that.</returns>
    public bool Exhaust(int deviations) =>
        Exhaust(CoreSettings.Default, _kinds, deviations)
        && Exhaust(CoreSettings.Default with { LeaseTakers = CoreSettings.AllServers }, _kinds, deviations);

    /// <summary>Runs all schedules with one more deviation from each of the <see cref="UnusualStarts"/>.</summary>
    /// <returns>False if a finding or the budget has ended that.</returns>
    public bool ExhaustUnusualStarts() => UnusualStarts.All.All(start => Exhaust(start, _kinds, moreDeviations: 1));

    /// <summary>Runs all schedules with two lost links or power losses during a change of two voters.</summary>
    /// <returns>False if a finding or the budget has ended that.</returns>
    public bool ExhaustTwoVoters() => UnusualStarts.OfTwoVoters.All(
        start => Exhaust(start, [DeviationKind.Cut, DeviationKind.Crash], moreDeviations: 2));

    /// <summary>Spends the rest of the budget on random deviations, mostly from the states that are rarest.</summary>
    public void Search()
    {
        while (!IsOver)
        {
            StateArchive?[] archives = [null, _clusters, _servers, _messages];
            Continue(archives[_choose.Choose("archive", archives.Length)] is { Count: > 0 } archive
                ? archive.DrawRare(_choose)
                : new Origin(_choose.Bits("seed"), CoreSettings.Draw(_choose), At: 0));
        }
    }

    private bool Exhaust(CoreSettings settings, DeviationKind[] kinds, int moreDeviations)
    {
        if (IsOver)
            return false;
        var from = settings.Deviations is [.., var last] ? last.At : 0;
        var possible = new List<Deviation>();
        Run(seed, settings, cluster =>
        {
            if (moreDeviations > 0 && cluster.Now >= from)
                possible.AddRange(kinds.SelectMany(kind => FaultModel.Possible(kind, cluster)));
            return true;
        });
        foreach (var deviation in possible)
        {
            var next = deviation with { For = deviation.HasDuration ? ExhaustedDurationMs : 0 };
            if (!Exhaust(settings with { Deviations = [.. settings.Deviations, next] }, kinds, moreDeviations - 1))
                return false;
        }

        return Finding is null;
    }

    /// <summary>Repeats the schedule that leads to a state, and adds random deviations from there on.</summary>
    private void Continue(Origin origin)
    {
        // Many deviations of a few kinds find more than a few of all kinds.
        var kinds = _kinds.Where(_ => _choose.Choose("has kind", 3) == 0).ToArray();
        var left = kinds.Length == 0 ? 0 : 1 + _choose.Choose("deviations", MostNewDeviations);
        var stepsPerDeviation = 2 << _choose.Choose("pace", 3);
        // Most steps of a whole run only wait for the end of a fault.
        var runsToEnd = _choose.Choose("runs to the end", 4) == 0;
        var lastDeviationAt = origin.At;
        Run(origin.Seed, origin.Settings, cluster =>
        {
            if (cluster.Now < origin.At)
                return true;
            Visit(origin.Seed, cluster);
            while (left > 0 && _choose.Choose("deviates", stepsPerDeviation) == 0 && TryDeviate(kinds, cluster))
            {
                left--;
                lastDeviationAt = cluster.Now;
            }

            return runsToEnd || cluster.Now < lastDeviationAt + WatchedMs;
        });
    }

    private bool TryDeviate(DeviationKind[] kinds, CoreCluster cluster)
    {
        var possible = FaultModel.Possible(kinds[_choose.Choose("kind", kinds.Length)], cluster).ToArray();
        if (possible.Length == 0)
            return false;
        var deviation = possible[_choose.Choose("deviation", possible.Length)];
        var longest = _longestDurationsMs[_choose.Choose("longest", _longestDurationsMs.Length)];
        cluster.Plan(deviation with { For = deviation.HasDuration ? 1 + _choose.Choose("duration", longest) : 0 });
        return true;
    }

    private void Visit(ulong timeouts, CoreCluster cluster)
    {
        _clusters.Visit(AbstractState.OfCluster(cluster), timeouts, cluster);
        foreach (var server in cluster.Servers)
            _servers.Visit(AbstractState.OfServer(server, cluster), timeouts, cluster);
        foreach (var packet in cluster.Network.Packets)
        {
            var receiver = cluster.Servers[packet.Message.To.Value - 1];
            var state = AbstractState.OfMessage(packet.Message, receiver, isLate: packet.Due > cluster.Now);
            _messages.Visit(state, timeouts, cluster);
        }
    }

    /// <param name="timeouts">The seed of the election time-outs.</param>
    /// <param name="settings">The cluster and its deviations.</param>
    /// <param name="beforeStep">Called before each step at which the run may deviate. False ends the run.</param>
    private void Run(ulong timeouts, CoreSettings settings, Func<CoreCluster, bool> beforeStep)
    {
        Schedules++;
        Rules.BeginSchedule();
        CoreCluster? cluster = null;
        try
        {
            cluster = new CoreCluster(settings, new Decisions(timeouts), Situations, Rules);
            while (!cluster.HasEnded)
            {
                if (cluster.MayDeviate && !beforeStep(cluster))
                    return;
                Steps++;
                cluster.Step();
            }
        }
        catch (Exception)
        {
            // The replay of the finding reports the exception.
            Finding = new CoreFinding(timeouts, cluster?.Schedule() ?? settings);
        }
    }
}
