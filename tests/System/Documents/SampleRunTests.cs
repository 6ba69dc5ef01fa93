using System.Diagnostics;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Documents;

/// <summary>The samples do what the pages say.</summary>
public sealed class SampleRunTests
{
    public static TheoryData<string> PagesWithOutput =>
        [.. Repository.Pages.Where(page => Quotes.BlocksOf(page).Any(block => block.Output is not null))];

    [Theory]
    [MemberData(nameof(PagesWithOutput))]
    public async Task A_sample_prints_the_output_that_its_page_shows(string page)
    {
        foreach (var (code, shown) in Quotes.BlocksOf(page).Where(block => block.Output is not null))
        {
            var source = Quotes.SampleOf(code)!;
            var program = ProgramOf(Path.GetDirectoryName(source)!);
            Assert.Equal(shown, await RunAsync(program, Path.GetFileNameWithoutExtension(source)));
        }
    }

    [ProgramFact]
    public async Task The_test_of_the_web_service_finds_the_lost_order() =>
        Assert.Contains(
            "seed 2 failed: the last order is not lost", await RunAsync(ProgramOf("samples/WebService/OrderTests")),
            StringComparison.Ordinal);

    /// <summary>The program that the project in a folder builds.</summary>
    internal static string ProgramOf(string folder) => Path.Combine(
    [
        Repository.Root, folder, "bin", .. AppContext.BaseDirectory.Split('/', '\\')[^3..],
        $"{Path.GetFileName(folder)}.dll",
    ]);

    /// <returns>The standard output, and then the error output.</returns>
    private static async Task<string> RunAsync(params string[] arguments)
    {
        using var directory = new TemporaryDirectory();
        var run = await Process.RunAndCaptureTextAsync(new ProcessStartInfo("dotnet", arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = directory.File(""),
        });
        return (run.StandardOutput + run.StandardError).ReplaceLineEndings("\n");
    }
}
