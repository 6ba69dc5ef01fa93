using System.Text.RegularExpressions;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.Sim.Commands;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The help of the three programs.</summary>
public sealed class HelpTests
{
    [Theory]
    [InlineData("raftkv", NodeExamples.All)]
    [InlineData("raftkv-sim", SimCommandLine.Examples)]
    [InlineData("historychecker", HistoryChecker.Commands.CommandLine.Examples)]
    public void Every_example_is_a_valid_command_line(string program, string examples)
    {
        var root = Surface.Programs.Single(each => each.Name == program).Root;
        foreach (var example in examples.Split('\n'))
        {
            var words = Regex.Replace(example, " [>|] .*", "").Split(' ');
            var parsed = root.Parse(words[1..]);
            Assert.Equal(program, words[0]);
            Assert.Empty(parsed.Errors.Select(error => $"{example}: {error.Message}"));
            // An unknown flag may have been taken for an argument.
            Assert.All(
                words.TakeWhile(word => word != "--").Where(word => word.StartsWith("--", StringComparison.Ordinal)),
                flag => Assert.Contains(parsed.Tokens, token => token.Value == flag && $"{token.Type}" == "Option"));
        }
    }

    [Theory]
    [InlineData("", 2, "  raftkv cluster\n")]
    [InlineData("client lease", 2, "Examples:\n  raftkv client lease grant 30\n")]
    [InlineData("help", 0, "  raftkv cluster\n")]
    [InlineData("help client watch", 0, "Examples:\n  raftkv client watch shop/ --prefix\n\n")]
    [InlineData("help serve", 0, "\n  --ca-file")]
    [InlineData("version", 0, ".")]
    [InlineData("completion bash", 0, "complete -o default -F _raftkv raftkv")]
    public async Task A_user_who_asks_or_names_no_command_gets_help(string line, int exitCode, string text)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var arguments = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);

        Assert.Equal(exitCode, await NodeCommandLine.RunAsync(arguments, output, TextWriter.Null));

        Assert.Contains(text, $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_help_of_serve_explains_flags_with_flags()
    {
        var help = await HelpAsync("serve");

        Assert.Contains("at most half of --election-timeout-ms.", help, StringComparison.Ordinal);
        Assert.Contains("--data-directory <DIR>", help, StringComparison.Ordinal);
        Assert.Contains("One of Trace, Debug,", help, StringComparison.Ordinal);
        var withoutExample = help.Replace("such as LogLevel", "", StringComparison.Ordinal);
        Assert.All(
            NodeOptionsLoader.All.Where(option => option.Name.Count(char.IsUpper) > 1 || option.Name == "Members"),
            option => Assert.DoesNotContain(option.Name, withoutExample, StringComparison.Ordinal));
    }

    [Fact]
    public void The_help_shows_no_number_for_a_missing_limit()
    {
        using var output = new StringWriter();
        SimCommandLine.Run(["help", "sweep"], output, output);
        Assert.Contains("--stop-after", $"{output}", StringComparison.Ordinal);
        Assert.DoesNotContain($"{int.MaxValue}", $"{output}", StringComparison.Ordinal);
    }

    private static async Task<string> HelpAsync(string command)
    {
        using var output = new StringWriter { NewLine = "\n" };
        await NodeCommandLine.RunAsync([command, "--help"], output, TextWriter.Null);
        return $"{output}";
    }
}
