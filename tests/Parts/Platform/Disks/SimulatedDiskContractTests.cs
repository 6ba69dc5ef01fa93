using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Platform.Disks;

/// <summary>The simulated disk keeps the contract that the system tier checks on real files.</summary>
public sealed class SimulatedDiskContractTests
{
    [Fact]
    public async Task The_simulated_disk_keeps_the_contract()
    {
        foreach (var clause in DiskContract.Clauses)
            await DiskContract.KeepsAsync(new SimulatedDiskWorld(), clause);
    }
}
