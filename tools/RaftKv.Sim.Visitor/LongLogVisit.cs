using RaftKv.Client;

namespace RaftKv.Sim.Visitor;

/// <summary>Writes more entries than a node keeps after a snapshot, so that the nodes delete log files.</summary>
internal static class LongLogVisit
{
    private const int Writers = 40;
    private const int WritesOfEach = 35;

    public static async Task RunAsync(Clerk clerk)
    {
        var writers = Enumerable.Range(0, Writers).Select(writer => WriteAsync(clerk, $"{{long}}{writer}"));
        await Task.WhenAll(writers);
    }

    /// <summary>The tag of the keys puts them all into one shard.</summary>
    private static async Task WriteAsync(Clerk clerk, string key)
    {
        for (var write = 0; write < WritesOfEach; write++)
            await clerk.AppendAsync(key, ".");
        var length = (await clerk.GetStringAsync(key))?.Length;
        Promise.Require(length == WritesOfEach, $"{key} has {length} of its {WritesOfEach} appends");
    }
}
