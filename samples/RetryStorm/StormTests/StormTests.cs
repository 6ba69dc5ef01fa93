using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class StormTests
{
    [Fact]
    public void Recovers() => ProgramTest.Of(SimService.Of("catalog", "Catalog.dll"))
        .WithEnvironment("Fix", Environment.GetEnvironmentVariable("FIX") ?? "")
        .Client(Visitors.StartAsync)
        .WithHttpApi("prices.test", Prices.AnswerAsync)
        .Eventually("the pages come back", Visitors.AreServedAsync)
        .Run(firstSeed: 1, lastSeed: 30);
}
