using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Lets the check and the reload for a version of a class take as long as with a large state. A leader must neither
/// hand over because of them, nor repeat a check without need.
/// </summary>
internal sealed class VersionPauses(SimWorld world, Situations situations)
{
    public const string Property = "a version begins after one check";

    // By process, because the terms at one address repeat after a restore.
    private readonly Dictionary<KvServer, Check> _lastChecks = [];

    // The work of the job that runs.
    private VersionWork? _work;

    /// <summary>Raised when a server begins a long check or reload, with the duration on its clock.</summary>
    public event Action<KvServer, TimeSpan>? Began;

    /// <summary>Called by the class, from within a job.</summary>
    public void Note(VersionWork work) => _work = work;

    /// <summary>Runs a job of a server's worker. It takes the duration only if it is work for a version.</summary>
    public async Task RunAsync(Action job, KvServer server, TimeSpan duration)
    {
        _work = null;
        job();
        if (_work is not { } work || duration == TimeSpan.Zero)
            return;
        var address = server.Node.Options.Address;
        var replica = server.Replica;
        var time = server.Node.Time;
        var term = replica.Raft.Term;
        var earlier = _lastChecks.GetValueOrDefault(server);
        if (earlier?.Term != term || earlier.Work.Version != work.Version || replica.Raft.Role != Role.Leader)
            earlier = null;
        if (work.IsCheck && earlier is not null)
            JudgeRepetition(address, earlier, time.GetElapsedTime(earlier.EndedAt), duration);

        var handOvers = replica.Notices.SlowHandOvers;
        Began?.Invoke(server, duration);
        await Task.Delay(duration, time);
        if (replica.Raft.Role == Role.Leader && work.IsCheck && replica.Applied < replica.Raft.CommitIndex)
            situations.Reach(Situation.EntryWaitsForLongCheck);
        if (work.IsCheck)
            _lastChecks[server] = new Check(work, term, time.GetTimestamp());
        // A later leader that is the last to reload does well to hand over.
        if ((work.IsCheck || earlier is not null) && replica.Notices.SlowHandOvers > handOvers)
            world.Fail(Property, $"{address} has handed over during its work for version {work.Version.Number}");
    }

    private void JudgeRepetition(string address, Check earlier, TimeSpan rest, TimeSpan duration)
    {
        var repeats = $"{address} checks version {earlier.Work.Version.Number} again in term {earlier.Term}";
        if (earlier.Work.Obstacle is null)
            world.Fail(Property, $"{repeats}, although it has found no obstacle");
        else if (rest <= duration)
            world.Fail(Property, $"{repeats}, after only {Seconds.Duration(rest)} for calls");
    }

    private sealed record Check(VersionWork Work, Term Term, long EndedAt);
}

/// <summary>A leader's check for a version, or a server's reload at its beginning.</summary>
internal sealed record VersionWork(HostedVersion Version, bool IsCheck, string? Obstacle = null);
