using System.Text.RegularExpressions;
using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class MistakeTests
{
    public static TheoryData<string> Names => [.. Protocols.All.Keys];

    [Theory]
    [InlineData("register", "linearizability", "a message from .* is (lost|late)|nothing passes")]
    [InlineData("primary", "linearizability", "nothing passes|held back|stands still")]
    [InlineData("paxos", "one value is chosen", "arrives twice")]
    [InlineData("vote", "a term has one leader", "the power failed; not flushed")]
    [InlineData("starve", "a majority serves", "nothing passes from")]
    [InlineData("lease", "only the owner works", "wall clock jumps")]
    [InlineData("commit", "all shards decide alike", "coordinator: the (power failed|process died)")]
    [InlineData("rename", "a confirmed version stays", "not flushed: the name configuration")]
    public void MistakeIsFoundWithItsFault(string name, string property, string fault)
    {
        var test = new ScenarioTest(Protocols.All[name](true));

        var sweep = Run(test, "sweep", "--stop-after", "1", "--reports", "0");

        var found = Regex.Match(sweep, @"seed (\d+) failed: (.*?):");
        Assert.Equal(property, found.Groups[2].Value);
        Assert.Matches(fault, Run(test, "minimize", found.Groups[1].Value, "-o", $"{name}.json"));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void CorrectFormPasses(string name) => new ScenarioTest(Protocols.All[name](false)).Run(1, 200);

    [Fact]
    public void ScriptFindsTheMistakeOfTheRegisterInEverySeed()
    {
        var test = new ScenarioTest(new RegisterScenario(writesBack: false).ReadAfterPartialWrite)
        {
            Faults = FaultKinds.None,
        };

        var sweep = Run(test, "sweep", "--seeds", "1..10", "--reports", "0");

        Assert.Equal(10, Regex.Count(sweep, "both reads see the write: they return 1 and 0"));
    }

    private static string Run(Scenario scenario, params string[] command)
    {
        using var output = new StringWriter();
        scenario.RunCommandLine(command, output, output);
        return $"{output}";
    }
}
