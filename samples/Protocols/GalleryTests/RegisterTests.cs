using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class RegisterTests
{
    // Change this to false, and the test fails with a stale read.
    [Fact]
    public void RegisterIsLinearizable() => new ScenarioTest(new Register(writesBack: true).Simulate).Run(1, 200);
}
