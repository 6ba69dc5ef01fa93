using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Labs.Commands;
using Xunit;

namespace Labs.Tests;

/// <summary>The folder that a course gives to its students. .ci/installed also builds and runs it.</summary>
[Trait("Length", "long")]
public sealed class HandOutTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;
    private readonly StringWriter _output = new();

    public void Dispose()
    {
        _output.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public void It_has_the_skeleton_and_the_built_judge_but_no_solution()
    {
        Assert.Equal(0, HandOut.Run(Clone(), _folder, _output));

        var skeleton = File.ReadAllText(Path.Combine(Clone(), "labs", "MyRaft.cs"));
        Assert.Equal(skeleton, File.ReadAllText(Assert.Single(Files("MyRaft.cs"))));
        Assert.Single(Files("*.csproj"));
        Assert.Single(Files("RaftKv.Sim.Engine.dll"));
        // The assembly of these tests has the solution, and lies beside the judge.
        Assert.Equal(["Labs.Judge.dll"], Files("Labs*.dll").Select(Path.GetFileName));
    }

    [Fact]
    public void Its_pages_link_to_each_other_and_to_nothing_that_is_missing()
    {
        HandOut.Run(Clone(), _folder, _output);

        var targets = (
            from page in Files("*.md")
            from link in Regex.Matches(File.ReadAllText(page), @"\]\((?!https:)([^)#]+)")
            select Path.GetFullPath(Path.Combine(Path.GetDirectoryName(page)!, link.Groups[1].Value))).ToArray();
        Assert.Contains(Assert.Single(Files("lab-5.md")), targets);
        Assert.All(targets, target => Assert.True(File.Exists(target), target));
    }

    [Fact]
    public void It_overwrites_nothing()
    {
        File.WriteAllText(Path.Combine(_folder, "README.md"), "mine");

        Assert.Equal(2, HandOut.Run(Clone(), _folder, _output));
        Assert.Contains("is not empty", $"{_output}", StringComparison.Ordinal);
        Assert.Equal(2, HandOut.Run(Clone(), Path.Combine(_folder, "README.md"), _output));

        Assert.Equal("mine", File.ReadAllText(Assert.Single(Files("*"))));
    }

    [Fact]
    public void A_clone_in_which_the_labs_are_solved_is_refused()
    {
        var labs = Path.Combine(_folder, "labs");
        Directory.CreateDirectory(Path.Combine(labs, "Judge"));
        File.WriteAllText(Path.Combine(labs, "Judge", "Labs.Judge.csproj"), "");
        File.Copy(Path.Combine(Clone(), "tests", "Labs", "Solution", "MyRaft.cs"), Path.Combine(labs, "MyRaft.cs"));

        Assert.Equal(2, HandOut.Run(_folder, Path.Combine(_folder, "course"), _output));

        Assert.Contains("labs/MyRaft.cs solves lab 1", $"{_output}", StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(_folder, "course")));
    }

    private static string Clone([CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", ".."));

    private string[] Files(string pattern) => Directory.GetFiles(_folder, pattern, SearchOption.AllDirectories);
}
