using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The warning of a heap limit that the runtime has ignored.</summary>
public sealed class RuntimeSettingsTests
{
    [Theory]
    [InlineData("DOTNET_", "30000000", 768, "^$")]
    [InlineData("DOTNET_", "0x30000000", 768, "^$")]
    [InlineData("DOTNET_", "0", 4096, "^$")]
    [InlineData("DOTNET_", "0x30000000", 4096, "may take 4096 MiB.* write DOTNET_GCHeapHardLimit=30000000.$")]
    [InlineData("COMPlus_", "30000000", 4096, "write DOTNET_GCHeapHardLimit=30000000.$")]
    [InlineData("DOTNET_", "768M", 4096, "without a unit")]
    [InlineData("DOTNET_", "30000000", 700, "may take 700 MiB.$")]
    public void Only_a_limit_that_is_not_in_force_is_reported(string prefix, string value, long megabytes, string text)
    {
        var variables = new Dictionary<string, string> { [prefix + "GCHeapHardLimit"] = value };
        var bytes = megabytes << 20;

        var warning = RuntimeSettings.Warning("GCHeapHardLimit", bytes, bytes, variables.GetValueOrDefault);

        Assert.Matches(text, warning ?? "");
    }
}
