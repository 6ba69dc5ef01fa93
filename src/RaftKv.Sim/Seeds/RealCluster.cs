using RaftKv.Sim.Programs;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// Three nodes of RaftKv as its users run them, and the demo with four clients. The checker judges its history. The
/// seed decides which other ports and features the nodes have; <c>RaftKv.Sim.Visitor</c> starts them and uses those.
/// </summary>
internal static class RealCluster
{
    /// <summary>The folder of the program that all hosts run.</summary>
    public const string Project = "tools/RaftKv.Sim.Visitor";

    private const string History = "/data/history.jsonl";

    public static ProgramOptions Of(string program) => new()
    {
        Program = program,
        Client = program,
        SetupArguments = "setup {i}",
        Arguments = "node {i}",
        ClientArguments = $"client {History}",
        SeedVariable = "SEED",
        Faults = FaultNames.Usual | FaultKinds.Flushes,
        Recovery = TimeSpan.FromMinutes(1),
        MustEndAfterFailedFlush = true,
        History = History,
        MaxLatency = 100_000_000, // 0.1 s, which is less than any time-out
    };
}
