using Xunit;

namespace RaftKv.Scenarios.Disks;

/// <summary>The simulated disk keeps the contract that the system tier checks on real files.</summary>
public sealed class SimulatedDiskContractTests
{
    [Fact]
    public async Task The_simulated_disk_keeps_the_contract()
    {
        foreach (var clause in DiskContract.Clauses)
            await KeepsAsync(new SimulatedDiskWorld(), clause);
    }

    internal static async Task KeepsAsync(DiskWorld world, Func<DiskWorld, Task> clause)
    {
        try
        {
            await world.RunAsync(() => clause(world));
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"{world.GetType().Name} breaks {clause.Method.Name}.", failure);
        }
    }
}
