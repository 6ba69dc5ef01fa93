using RaftKv.Sim.Programs;

namespace RaftKv.Sim;

/// <summary>
/// Three nodes of RaftKv as its users run them, and the demo with four clients. The checker judges its history.
/// </summary>
internal static class RealCluster
{
    private const string History = "/data/history.jsonl";

    private const string Node = "--id {i} --data-directory /data/raftkv "
        + "--member 1=node1:7000 --member 2=node2:7000 --member 3=node3:7000 --allow-plaintext true "
        + "--segment-bytes 16384 --snapshot-every-entries 50";

    public static ProgramOptions Of(string program) => new()
    {
        Program = program,
        Client = program,
        SetupArguments = $"init {Node}",
        Arguments = $"serve {Node}",
        ClientArguments = "client demo --append --clients 4 --count 40 --endpoints node1:7000,node2:7000,node3:7000 "
            + $"--timeout 60 --history {History}",
        Faults = FaultKinds.All | FaultKinds.Flushes,
        MustEndAfterFailedFlush = true,
        History = History,
        MaxLatency = 100_000_000, // 0.1 s, which is less than any time-out
    };
}
