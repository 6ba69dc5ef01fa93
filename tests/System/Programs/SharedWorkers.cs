using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;

namespace RaftKv.SystemTests.Programs;

/// <summary>
/// Gives tests that run one after another the same worker for the same programs and databases. A new worker compiles
/// the programs and creates the databases, which costs more than the seeds of most tests.
/// </summary>
public sealed class SharedWorkers : IDisposable
{
    private readonly Dictionary<string, WorkerProcess> _workers = [];

    public void Dispose()
    {
        foreach (var worker in _workers.Values)
            worker.Dispose();
    }

    /// <summary>Runs seeds for as long as the caller reads.</summary>
    internal IEnumerable<SeedResult> Run(ProgramOptions options, params IEnumerable<ulong> seeds) =>
        seeds.Select(seed => WorkerOf(options).Run(RequestOf(options, seed)));

    /// <summary>Runs the seeds from 1 on, with their traces, for as long as the caller reads.</summary>
    internal IEnumerable<SeedResult> Trace(ProgramOptions options, ulong seeds) => Enumerable.Sequence(1UL, seeds, 1UL)
        .Select(seed => WorkerOf(options).Run(RequestOf(options, seed) with { RecordsTrace = true }));

    private static WorkerRequest RequestOf(ProgramOptions options, ulong seed) =>
        WorkerRequest.Of(options.ScheduleOf(seed)) with { Options = options };

    private WorkerProcess WorkerOf(ProgramOptions options)
    {
        var databases = options.Services.Where(service => service.Kind == ServiceKind.Postgres);
        var key = string.Join('\n', options.Assemblies.Concat(databases.Select(database => database.Name)));
        if (!_workers.ContainsKey(key))
            _workers.Add(key, new WorkerProcess(PrivateRuntime.Prepare(), options));
        return _workers[key];
    }
}
