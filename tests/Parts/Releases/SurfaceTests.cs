using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Releases;

/// <summary>Scripts, settings files and dashboards that were written for a release keep working.</summary>
public sealed class SurfaceTests
{
    [Fact]
    public async Task Every_released_command_flag_option_variable_exit_code_route_and_metric_exists()
    {
        var today = await Surface.ListAsync();
        // The next release is recorded from this file.
        await File.WriteAllLinesAsync(Path.Combine(AppContext.BaseDirectory, "surface.txt"), today);

        var released = File.ReadLines(Path.Combine(Repository.Root, "tests/Parts/Releases/surface.txt")).ToArray();
        Assert.NotEmpty(released);
        var gone = released.Except(today).ToArray();
        Assert.True(gone.Length == 0, $"A release had these names, so they must stay:\n{string.Join('\n', gone)}");
    }
}
