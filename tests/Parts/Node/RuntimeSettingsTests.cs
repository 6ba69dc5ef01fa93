using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The warning of a heap limit that the runtime has ignored.</summary>
public sealed class RuntimeSettingsTests
{
    private const long Machine = 4096L << 20;

    [Theory]
    [InlineData("GCHeapHardLimitPercent", "4B", "^$")]
    [InlineData("GCHeapHardLimitPercent", "63", "^$")]
    [InlineData("GCHeapHardLimitPercent", "64", "means 100 %.* write DOTNET_GCHeapHardLimitPercent=40.$")]
    [InlineData("GCHeapHardLimitPercent", "75", "means 117 %.* write DOTNET_GCHeapHardLimitPercent=4B.$")]
    [InlineData("GCHeapHardLimit", "100000000", "^$")]
    [InlineData("GCHeapHardLimit", "805306368", "has 4096 MiB.* write DOTNET_GCHeapHardLimit=30000000.$")]
    [InlineData("GCHeapHardLimit", "C00000000", "means 49152 MiB, but this machine or container has 4096 MiB.$")]
    public void A_limit_beyond_the_machine_is_reported(string setting, string value, string text)
    {
        var variables = new Dictionary<string, string> { [$"DOTNET_{setting}"] = value };
        var inForce = Convert.ToInt64(value, 16);

        var warning = RuntimeSettings.Warning(setting, inForce, inForce, Machine, variables.GetValueOrDefault);

        Assert.Matches(text, warning ?? "");
    }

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

        var warning = RuntimeSettings.Warning("GCHeapHardLimit", bytes, bytes, Machine, variables.GetValueOrDefault);

        Assert.Matches(text, warning ?? "");
    }
}
