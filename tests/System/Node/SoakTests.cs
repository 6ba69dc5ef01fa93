using RaftKv.Torture;
using Xunit;

namespace RaftKv.Scenarios.Node;

/// <summary>
/// The soak compares its end with its beginning, so it needs a steady load and runs alone. Beside other tests, a client
/// can be slow to read a snapshot, and the scratch file then grows by all values that change meanwhile.
/// </summary>
[CollectionDefinition(nameof(SoakTests), DisableParallelization = true)]
[Collection(nameof(SoakTests))]
public sealed class SoakTests
{
    [Fact]
    public async Task Nothing_keeps_growing_in_a_short_soak()
    {
        using var output = new StringWriter();

        var exitCode = await TortureCommand.RunAsync(["soak", "--minutes", "1.4"], output, output);

        Assert.True(exitCode == 0, output.ToString());
    }
}
