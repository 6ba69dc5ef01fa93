using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class RegisterTests(ITestOutputHelper output)
{
    // Change this to false, and the test fails with a stale read.
    [Fact]
    public void RegisterIsLinearizable() =>
        new ScenarioTest(new RegisterScenario(writesBack: true).Simulate).Run(1, 200);

    [Fact]
    public void RegisterPassesNewSeeds() =>
        new ScenarioTest(new RegisterScenario(writesBack: true).Simulate) { Print = output.WriteLine }
            .Run(TimeSpan.FromSeconds(2));

    [Fact]
    public void ReadStoresWhatItReturns() =>
        new ScenarioTest(new RegisterScenario(writesBack: true).ReadAfterPartialWrite) { Faults = FaultKinds.None }
            .Run(1, 10);
}
