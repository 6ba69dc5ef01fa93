using System.Diagnostics;
using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Bench;

/// <summary>
/// Runs three nodes with many groups in this process, on real sockets and files. It measures a start, idle groups, busy
/// groups and a restart.
/// </summary>
internal sealed class GroupBench : IDisposable
{
    private const int Nodes = 3;
    private const int FirstPort = 17400;
    private const int Callers = 64;
    private const int Rounds = 5;

    private static readonly byte[] _command = new byte[64];

    private static readonly Configuration _members = new(Enumerable.Range(1, Nodes).Select(id =>
        new Member(new NodeId(id), $"127.0.0.1:{FirstPort + id}", MemberRole.Voter)));

    private readonly string _directory = Directory.CreateTempSubdirectory("raftkv-groups-").FullName;
    private readonly int _groups;
    private readonly TimeSpan _duration;
    private readonly List<LocalMachine> _machines = [];
    private readonly RaftNode[] _nodes = new RaftNode[Nodes];
    private readonly Replica<long>[][] _replicas;

    private GroupBench(int groups, TimeSpan duration)
    {
        (_groups, _duration) = (groups, duration);
        _replicas = [.. Enumerable.Range(0, Nodes).Select(_ => new Replica<long>[groups])];
    }

    public static async Task RunAsync(int groups, TimeSpan duration)
    {
        using var bench = new GroupBench(groups, duration);
        await bench.StartAsync(FirstStart.Founds(_members), "start");
        await bench.IdleAsync();
        await bench.BusyAsync();
        bench.Stop();
        await bench.StartAsync(FirstStart.Refused, "restart");
    }

    public void Dispose()
    {
        Stop();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task StartAsync(FirstStart start, string phase)
    {
        var watch = Stopwatch.StartNew();
        for (var index = 0; index < Nodes; index++)
            _machines.Add(new LocalMachine($"node{index + 1}", Path.Combine(_directory, $"{index + 1}")));
        await Task.WhenAll(_machines.Select((machine, index) => machine.RunAsync(async platform =>
        {
            var member = _members.Members[index];
            var node = new RaftNode(
                new RaftNodeOptions { ClusterId = "bench", Id = member.Id, Address = member.Address }, platform);
            _nodes[index] = node;
            // Started together, the groups share the flushes of their first records.
            _replicas[index] = await Task.WhenAll(Enumerable.Range(0, _groups).Select(group =>
                node.StartGroupAsync(new GroupId(group), Options(member.Id, start), new Sum())));
            return true;
        })));
        var started = watch.Elapsed;
        while (Enumerable.Range(0, _groups).Any(group => Leader(group) < 0))
            await Task.Delay(20);
        Console.WriteLine(
            $"{phase}: {started.TotalSeconds:0.0} s; all {_groups} groups have leaders after "
            + $"{watch.Elapsed.TotalSeconds:0.0} s");
    }

    private async Task IdleAsync()
    {
        // The runtime still compiles what has just run for the first time.
        await Task.Delay(TimeSpan.FromSeconds(30));
        GC.Collect();
        var (process, watch) = (Process.GetCurrentProcess(), Stopwatch.StartNew());
        var (before, terms) = (process.TotalProcessorTime, Terms());
        await Task.Delay(_duration);
        process.Refresh();
        var used = (process.TotalProcessorTime - before) / watch.Elapsed;
        Console.WriteLine(
            $"idle: {100 * used:0.0} % of a core, {process.WorkingSet64 >> 20} MB resident, "
            + $"{GC.GetTotalMemory(true) >> 20} MB of objects, {Terms() - terms} elections");
    }

    /// <summary>
    /// Compares the load on one group with the same load on all groups. They take turns, so that other work on the
    /// machine affects both.
    /// </summary>
    private async Task BusyAsync()
    {
        var (one, all) = (new List<(double Rate, double Micros)>(), new List<(double Rate, double Micros)>());
        for (var round = 0; round <= Rounds; round++)
        {
            // In the first round, the runtime still compiles.
            var duration = round == 0 ? 3 * _duration : _duration;
            var (ofOne, ofAll) = (await LoadAsync(1, duration), await LoadAsync(_groups, duration));
            if (round == 0)
                continue;
            one.Add(ofOne);
            all.Add(ofAll);
        }

        Console.WriteLine($"busy, one group: {Median(one, load => load.Rate):0} commands/s of {Callers} callers, "
            + $"{Median(one, load => load.Micros):0} µs CPU each");
        Console.WriteLine($"busy, all groups: {Median(all, load => load.Rate):0} commands/s, "
            + $"{Median(all, load => load.Micros):0} µs CPU each");
        var ratios = one.Zip(all, (one, all) => (all.Rate / one.Rate, one.Micros / all.Micros)).ToList();
        Console.WriteLine($"all groups together reach {Median(ratios, ratio => ratio.Item1):0.00} of the commands/s of "
            + $"one group, and {Median(ratios, ratio => ratio.Item2):0.00} of its commands per CPU-second");
    }

    private async Task<(double Rate, double Micros)> LoadAsync(int groups, TimeSpan duration)
    {
        var process = Process.GetCurrentProcess();
        var (before, watch) = (process.TotalProcessorTime, Stopwatch.StartNew());
        var counts = await Task.WhenAll(Enumerable.Range(0, Callers).Select(async caller =>
        {
            var count = 0L;
            for (var call = caller; watch.Elapsed < duration; call++)
            {
                var group = call * 7 % groups;
                if (Leader(group) is not (>= 0 and var leader))
                {
                    await Task.Delay(20);
                    continue;
                }

                await new LoopSwitch(_machines[leader].Platform.Loop);
                if (await _replicas[leader][group].ProposeAsync(_command) is { Status: ProposalStatus.Applied })
                    count++;
            }

            return count;
        }));
        process.Refresh();
        var (used, count) = (process.TotalProcessorTime - before, counts.Sum());
        return (count / watch.Elapsed.TotalSeconds, used.TotalMicroseconds / count);
    }

    private static double Median<T>(List<T> values, Func<T, double> select) =>
        values.Select(select).Order().ElementAt(values.Count / 2);

    private long Terms() => _replicas[0].Sum(replica => replica.Raft.Term.Value);

    private int Leader(int group) =>
        Array.FindIndex(_replicas, replicas => replicas[group].Raft.Role == Role.Leader);

    private void Stop()
    {
        for (var index = 0; index < _machines.Count; index++)
        {
            var node = _nodes[index];
            _machines[index].RunAsync(_ =>
            {
                node.Dispose();
                return Task.FromResult(true);
            }).Wait();
            _machines[index].Dispose();
        }

        _machines.Clear();
    }

    private static ReplicaOptions Options(NodeId id, FirstStart start) => new()
    {
        Raft = new RaftOptions
        {
            Id = id,
            ElectionTimeout = TimeSpan.FromSeconds(2),
            HeartbeatInterval = TimeSpan.FromMilliseconds(500),
        },
        FirstStart = start,
    };

    /// <summary>Counts the bytes of all commands.</summary>
    private sealed class Sum : IStateMachine<long>
    {
        private long _bytes;

        public long Apply(LogIndex index, ReadOnlyMemory<byte> command) => _bytes += command.Length;

        public long Query(ReadOnlyMemory<byte> query) => _bytes;

        public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(_bytes));

        public ISnapshotRestore BeginRestore() =>
            SmallState.Restore(state => _bytes = BitConverter.ToInt64(state.Span));
    }
    /// <summary>Continues on a node's loop.</summary>
    private readonly struct LoopSwitch(NodeLoop loop) : INotifyCompletion
    {
        public bool IsCompleted => loop.IsCurrent;

        public LoopSwitch GetAwaiter() => this;

        public void OnCompleted(Action continuation) => loop.Post(static next => ((Action)next!)(), continuation);

        public void GetResult()
        {
        }
    }
}
