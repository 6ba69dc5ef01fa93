using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;

namespace RaftKv.Rigs;

/// <summary>Runs the ordinary programs of <c>tests/Fixtures/Programs</c> in a process of its own.</summary>
internal static class OrdinaryPrograms
{
    private static readonly string _path = Path.Combine(AppContext.BaseDirectory, "Programs.dll");

    public static ProgramOptions Options(
        string name, FaultKinds faults = FaultKinds.All, bool withClient = true) => new()
        {
            Program = _path,
            Client = withClient ? _path : null,
            Arguments = $"{name} {{i}} {{n}}",
            Faults = faults,
            Recovery = TimeSpan.FromMinutes(1),
        };

    /// <summary>Runs seeds one after another in one new process.</summary>
    public static SeedResult[] Run(ProgramOptions options, params IEnumerable<ulong> seeds)
    {
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), options);
        return [.. seeds.Select(worker.Run)];
    }
}
