using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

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
    public static ProgramOptions With(MethodName client, FaultKinds faults, params ServiceOptions[] services) => new()
    {
        Services = services,
        Client = Program,
        ClientMethod = client,
        Faults = faults,
        Recovery = TimeSpan.FromMinutes(1),
    };

    public static IEnumerable<string> Lines(this SeedResult result, TraceKind kind) =>
        result.Trace.Where(line => line.Kind == kind).Select(line => line.Text);
}

/// <summary>The tests of <see cref="SmallSystems"/> run one after another, and share their workers.</summary>
[CollectionDefinition(nameof(SmallSystemsGroup))]
public sealed class SmallSystemsGroup : ICollectionFixture<SharedWorkers>;
