using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Xunit;

namespace RaftKv.RepositoryTests.Architecture;

/// <summary>Project rules that a test can check.</summary>
public sealed partial class TidyTests
{
    private const int MaxColumns = 120;

    [Fact]
    public void No_line_is_longer_than_120_columns() =>
        Assert.Empty(
            from file in SourceFiles()
            from line in File.ReadLines(file).Select((text, index) => (text, Number: index + 1))
            where line.text.Length > MaxColumns
            select $"{file}:{line.Number}");

    [Fact]
    public void Comments_use_the_whole_line_before_they_wrap() =>
        Assert.Empty(
            from file in SourceFiles()
            let lines = File.ReadAllLines(file)
            from number in Enumerable.Range(1, lines.Length - 1)
            where lines[number - 1].Length < MaxColumns / 2
                && BrokenOff().IsMatch($"{lines[number - 1]}\n{lines[number]}")
            select $"{file}:{number}");

    [Fact]
    public void No_namespace_has_a_vague_name() =>
        Assert.DoesNotContain(SourceFiles(), file => NamelessRoom().IsMatch(file));

    [Fact]
    public void No_comment_is_a_reminder_to_finish_something() =>
        Assert.DoesNotContain(SourceFiles(), file => File.ReadLines(file).Any(line => LeftForLater().IsMatch(line)));

    private static string[] SourceFiles()
    {
        var root = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(ThisFile())!, "..", "..", ".."));
        var files = Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            .Where(file => !BuildOutput().IsMatch(file))
            .ToArray();
        Assert.NotEmpty(files);
        return files;
    }

    [GeneratedRegex(@"[/\\](bin|obj|artifacts)[/\\]")]
    private static partial Regex BuildOutput();

    [GeneratedRegex(@"[/\\](Utils?|Helpers?|Common|Core|Shared|Misc)([/\\]|\.cs$)")]
    private static partial Regex NamelessRoom();

    [GeneratedRegex(@"\b(TO" + @"DO|FIX" + @"ME|HA" + @"CK)\b|NotImplemented" + "Exception")]
    private static partial Regex LeftForLater();

    // Matches a comment that breaks a line in the middle of a sentence although the next word would fit.
    [GeneratedRegex(@"^( *///?) [^<]*[\w,]\n\1 [a-z]")]
    private static partial Regex BrokenOff();

    private static string ThisFile([CallerFilePath] string path = "") => path;
}
