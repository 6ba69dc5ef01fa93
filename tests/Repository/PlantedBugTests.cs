using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests;

/// <summary>The patches in tools/PlantedBugs stay usable while the code changes.</summary>
public sealed partial class PlantedBugTests
{
    private static readonly string _folder = Path.Combine(Repository.Root, "tools", "PlantedBugs");

    public static TheoryData<string> Patches =>
        [.. Directory.GetFiles(_folder, "*.patch").Select(file => Path.GetFileNameWithoutExtension(file)).Order()];

    /// <remarks>
    /// If this fails after a change of the code, make the same mistake in the new code:
    /// edit it, run <c>git diff -U2 src</c>, and replace the part of the patch below its header lines.
    /// </remarks>
    [Theory]
    [MemberData(nameof(Patches))]
    public void A_patch_fits_the_current_code(string name)
    {
        var patch = Path.Combine(_folder, $"{name}.patch");
        var git = Process.RunAndCaptureText("git", ["-C", Repository.Root, "apply", "--check", patch]);

        Assert.True(git.ExitStatus.ExitCode == 0, git.StandardError);
        Assert.Matches(Header(), File.ReadAllText(patch));
    }

    [GeneratedRegex(
        @"^Bug: .+\.\n(Source: https://\S+\n)?(Sweep: .+\n)?(Missed by the (sweep|search): .+\.\n)*\ndiff --git ")]
    private static partial Regex Header();
}
