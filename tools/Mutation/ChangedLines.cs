using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftKv.Mutation;

/// <summary>The lines of the source that git reports as new or changed.</summary>
internal static partial class ChangedLines
{
    /// <summary>The places between a commit and the last one, in the form of <see cref="Mutant.Place"/>.</summary>
    /// <exception cref="InvalidOperationException">The repository has no such commit.</exception>
    public static HashSet<string> Since(string commit)
    {
        var git = Process.RunAndCaptureText(
            "git",
            ["diff", "-U0", "--find-renames", "--dst-prefix=b/", "--end-of-options", commit, "HEAD", "--", "src/*.cs"]);
        return git.ExitStatus.ExitCode == 0
            ? In(git.StandardOutput)
            : throw new InvalidOperationException($"Cannot compare with '{commit}': {git.StandardError.Trim()}");
    }

    /// <summary>The places that a diff without context adds.</summary>
    public static HashSet<string> In(string diff)
    {
        HashSet<string> places = [];
        var file = "";
        foreach (var header in Header().Matches(diff).Select(match => match.Groups))
        {
            if (header["file"].Success)
                file = header["file"].Value;
            else
                places.UnionWith(LinesOf(header["first"], header["count"]).Select(line => $"{file}:{line}"));
        }

        return places;
    }

    private static IEnumerable<int> LinesOf(Group first, Group count) => Enumerable.Range(
        int.Parse(first.ValueSpan, CultureInfo.InvariantCulture),
        count.Success ? int.Parse(count.ValueSpan, CultureInfo.InvariantCulture) : 1);

    [GeneratedRegex(@"^(\+\+\+ b/(?<file>.+)|@@ \S+ \+(?<first>\d+)(,(?<count>\d+))? )", RegexOptions.Multiline)]
    private static partial Regex Header();
}
