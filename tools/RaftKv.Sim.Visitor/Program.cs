using RaftKv.Sim.Visitor;

// Each simulated host runs this program: `setup I` and `node I` on the nodes, `client HISTORY` on the client.
var cluster = VisitedCluster.OfSeed(ulong.Parse(Environment.GetEnvironmentVariable("SEED") ?? "0"));
try
{
    switch (args)
    {
        case ["setup", var id]:
            await Certificates.CreateAsync(cluster);
            await CommandLine.RunAsync($"init {cluster.NodeFlags(id)}");
            return 0;
        case ["node", var id]:
            return CommandLine.RunMain($"serve {cluster.NodeFlags(id)}");
        case ["client", var history]:
            await Visit.RunAsync(cluster, history);
            return 0;
        default:
            await Console.Error.WriteLineAsync("This program runs in the simulator: use `raftkv-sim sweep --program`.");
            return 2;
    }
}
catch (BrokenPromiseException broken)
{
    await Console.Error.WriteLineAsync(broken.Message);
    return 1;
}
