using RaftKv.Scenarios.Documents;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.World;

namespace RaftKv.Scenarios.Programs;

/// <summary>Puts systems together from the programs in <c>tests/Fixtures/Systems</c>.</summary>
internal static class SmallSystems
{
    public static string Program { get; } = SampleRunTests.ProgramOf("tests/Fixtures/Systems");

    public static ServiceOptions Database => ServiceOptions.Postgres("db");

    public static ServiceOptions Redis => ServiceOptions.Redis("cache") with { Program = Program };

    public static ServiceOptions Bus => SimService.RabbitMq("bus").Options;

    public static ServiceOptions Service(string name, string? arguments = null) =>
        new() { Name = name, Program = Program, Arguments = arguments ?? name };

    public static MethodName Method(string type, string name) => new($"RaftKv.Systems.{type}", name);

    /// <summary>Returns a system whose client is one method.</summary>
    public static ProgramOptions With(MethodName client, FaultKinds faults, params ServiceOptions[] services) =>
        new() { Services = services, Client = Program, ClientMethod = client, Faults = faults };

    /// <summary>Runs the seeds from 1 on in one worker, with their traces, for as long as the caller reads.</summary>
    public static IEnumerable<SeedResult> Run(ProgramOptions options, int seeds)
    {
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), options);
        for (var seed = 1UL; seed <= (ulong)seeds; seed++)
            yield return worker.Run(options.ScheduleOf(seed), TextWriter.Null, recordsIncidents: false);
    }

    public static IEnumerable<string> Lines(this SeedResult result, TraceKind kind) =>
        result.Trace.Where(line => line.Kind == kind).Select(line => line.Text);
}
