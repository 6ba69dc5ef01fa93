using RaftKv.Rigs;
using RaftKv.SystemTests.Faults;

namespace RaftKv.SystemTests.Disks;

/// <summary>Simulated and real disks fail in the same way, so results of the simulator hold for real disks.</summary>
public sealed class DiskContractTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [DiskFaultFact]
    public Task Real_files_keep_the_contract() => FaultyProcess.RunAsync(KeepWithFilesAsync, _directory.Path);

    private static async Task KeepWithFilesAsync(string folder)
    {
        foreach (var clause in DiskContract.Clauses)
        {
            using var world = new RealDiskWorld(Path.Combine(folder, clause.Method.Name));
            await DiskContract.KeepsAsync(world, clause);
        }
    }
}
