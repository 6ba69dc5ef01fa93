using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Plays an operator who tries the next .NET at each start of a server, and goes back if the server refuses. No
/// command that has run on a server may be replayed there under another runtime, whatever has ended the last run.
/// </summary>
internal sealed class ClassRuntimes
{
    public const string Property = "a new runtime replays no old command";

    private const int FirstRuntime = 11;

    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Dictionary<Machine, int> _runtimes = [];

    // The runtime under which a server has last run a command.
    private readonly Dictionary<(Machine Machine, LogIndex Index, Term Term), int> _ran = [];

    public ClassRuntimes(SimWorld world, SimCluster cluster)
    {
        (_world, _cluster) = (world, cluster);
        foreach (var machine in cluster.Machines)
            machine.Hooks.Options.Add(options => options with { Runtime = RuntimeFor(machine, options) });
        cluster.ServerStarted += (_, server, _, _) => Watch(server);
    }

    /// <summary>The files in memory complete each operation at once.</summary>
    private RuntimeOptions RuntimeFor(Machine machine, StoreNodeOptions options)
    {
        var disk = new SimHistoryFolder.ReadOnlyFiles([.. machine.Files.Names], machine.Files.Read);
        var stored = RuntimeFile.ReadAsync(disk).GetAwaiter().GetResult();
        var runtime = new RuntimeOptions(stored?.Major ?? _runtimes.GetValueOrDefault(machine, FirstRuntime));
        // Only the operator knows the runtime of a directory whose file is lost.
        runtime = runtime with { SnapshotsAtStop = true, Accepted = stored is null ? runtime.Major : 0 };
        var next = runtime with { Major = runtime.Major + 1 };
        try
        {
            RuntimeGuard.OpenAsync(options with { Runtime = next }, disk, NullLogger.Instance).GetAwaiter().GetResult();
            runtime = next;
            if (stored is { SavedEntries: > 0 })
                _cluster.Situations.Reach(Situation.RuntimeChanged);
        }
        catch (ForeignStorageException)
        {
            _cluster.Situations.Reach(Situation.RuntimeRefused);
        }

        _runtimes[machine] = runtime.Major;
        return runtime;
    }

    private void Watch(KvServer server)
    {
        var machine = _cluster.Machines.FirstOrDefault(each => each.Host.Platform?.Loop.IsCurrent == true);
        if (machine is null || !_runtimes.TryGetValue(machine, out var runtime))
            return;
        var raft = server.Replica.Raft;
        // A server may have run a command before its flush, lost it, and got it again.
        foreach (var lost in _ran.Keys.Where(one => one.Machine == machine && !raft.Log.Contains(one.Index, one.Term)))
            _ran.Remove(lost);
        server.StateMachine.Applied += (index, command, _) =>
        {
            if (!LeaderCalls.MayChangeState(command.Request))
                return;
            var entry = (machine, index, raft.Log.TermAt(index));
            if (_ran.GetValueOrDefault(entry, runtime) is var former && former != runtime)
                _world.Fail(Property, $"{raft.Id} has run entry {index} under .NET {former}, and now under {runtime}");
            _ran[entry] = runtime;
        };
    }
}
