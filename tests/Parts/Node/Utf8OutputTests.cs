using System.Diagnostics;
using System.Text;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The programs write UTF-8, whatever code page or character set their surroundings have.</summary>
public sealed class Utf8OutputTests
{
    private const string Text = "Zoë日本";

    [Theory]
    [InlineData("RaftKv.Node")]
    [InlineData("RaftKv.Sim")]
    [InlineData("HistoryChecker")]
    public async Task A_program_repeats_an_unknown_command_unharmed(string program)
    {
        var start = new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, $"{program}.dll"), Text])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardErrorEncoding = Encoding.UTF8,
            Environment = { ["LC_ALL"] = "en_US.ISO-8859-1" },
        };

        var error = (await Process.RunAndCaptureTextAsync(start)).StandardError;

        Assert.Contains(Text, error, StringComparison.Ordinal);
    }
}
