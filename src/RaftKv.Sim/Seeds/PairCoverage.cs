using System.Globalization;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Seeds;

/// <summary>Counts in how many seeds each kind of wait has met each interruption.</summary>
internal sealed class PairCoverage
{
    private static readonly WaitKind[] _waits = Enum.GetValues<WaitKind>();
    private static readonly InterruptionKind[] _interruptions = Enum.GetValues<InterruptionKind>();

    private readonly Lock _lock = new();
    private readonly Dictionary<(WaitKind, InterruptionKind), int> _seeds = [];

    /// <summary>Creates a runner for one thread of a sweep. It counts the pairs of its seeds.</summary>
    public ISeedRunner CreateRunner() => new CountingRunner(this);

    /// <summary>Counts the pairs of one seed.</summary>
    public void Add(IEnumerable<(WaitKind, InterruptionKind)> pairs)
    {
        lock (_lock)
        {
            foreach (var pair in pairs)
                _seeds[pair] = _seeds.GetValueOrDefault(pair) + 1;
        }
    }

    /// <summary>Writes a table of all pairs, and then lists those that have never met.</summary>
    public void Write(TextWriter output)
    {
        var width = _waits.Max(wait => $"{wait}".Length);
        output.WriteLine("seeds in which an interruption has reached a server during a wait:");
        output.WriteLine($"{"".PadRight(width)} {string.Join(' ', _interruptions)}");
        foreach (var wait in _waits)
        {
            var cells = _interruptions.Select(interruption => CellOf(wait, interruption));
            output.WriteLine($"{$"{wait}".PadRight(width)} {string.Join(' ', cells)}");
        }

        output.WriteLine($"{_seeds.Count} of {_waits.Length * _interruptions.Length} pairs have met.");
        output.WriteLine("The others are no failure. Some cannot meet, and most need more seeds:");
        foreach (var wait in _waits)
        {
            var missing = Array.FindAll(_interruptions, interruption => !_seeds.ContainsKey((wait, interruption)));
            if (missing.Length > 0)
                output.WriteLine($"  {wait} never met: {string.Join(", ", missing)}");
        }
    }

    private string CellOf(WaitKind wait, InterruptionKind interruption)
    {
        var seeds = _seeds.GetValueOrDefault((wait, interruption));
        var text = seeds == 0 ? "-" : seeds.ToString(CultureInfo.InvariantCulture);
        return text.PadLeft($"{interruption}".Length);
    }

    private sealed class CountingRunner : ISeedRunner
    {
        private readonly PairCoverage _coverage;
        private readonly LocalRunner _runner;
        private WaitMonitor? _monitor;

        public CountingRunner(PairCoverage coverage)
        {
            _coverage = coverage;
            _runner = new LocalRunner(new ClusterScenario(watch: (_, cluster) => Watch(cluster)).ScheduleOf);
        }

        public SeedResult Run(ulong seed)
        {
            _monitor = null;
            var result = _runner.Run(seed);
            _coverage.Add(_monitor?.Pairs ?? []);
            return result;
        }

        public void Dispose() => _runner.Dispose();

        private void Watch(SimCluster cluster)
        {
            _monitor = cluster.Waits;
            _monitor.Start();
        }
    }
}
