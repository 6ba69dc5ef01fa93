using System.Globalization;

namespace RaftKv.Sim.Commands;

/// <summary>The places in the code that some runs have reached, by folder.</summary>
/// <param name="places">See <see cref="ProbedSimulator.Places"/>.</param>
/// <param name="isReached">Says whether the place with a number was reached.</param>
internal sealed class Coverage(IEnumerable<string?> places, Func<int, bool> isReached)
{
    private readonly (string Name, bool IsReached)[] _places =
    [
        .. places.Index().Where(place => place.Item is not null).Select(place => (place.Item!, isReached(place.Index))),
    ];

    /// <summary>The share of each project, followed by those of its folders.</summary>
    public IEnumerable<Share> Shares => _places
        .SelectMany(place => FoldersOf(place.Name), (place, folder) => (Folder: folder, place.IsReached))
        .GroupBy(place => place.Folder, (name, all) => new Share(name, all.Count(one => one.IsReached), all.Count()))
        .OrderBy(share => share.Folder.Replace('/', ' '), StringComparer.Ordinal);

    /// <summary>The file and line of all code that no run has reached.</summary>
    public IEnumerable<string> Unreached => _places.Where(place => !place.IsReached).Select(place => place.Name)
        .Distinct().OrderBy(name => name[..name.LastIndexOf(':')], StringComparer.Ordinal)
        .ThenBy(name => name.Length).ThenBy(name => name, StringComparer.Ordinal);

    /// <summary>Reads recorded shares: one line for each folder, with its name and a whole percentage.</summary>
    /// <exception cref="FormatException">A line is something else.</exception>
    public static Dictionary<string, int> ParseShares(IEnumerable<string> lines)
    {
        var shares = new Dictionary<string, int>();
        foreach (var (index, line) in lines.Index())
        {
            var words = line.Split('#')[0].Split([' ', '\t', '%'], StringSplitOptions.RemoveEmptyEntries);
            if (words is not [] && !(words is [var folder, var share]
                && int.TryParse(share, NumberStyles.None, CultureInfo.InvariantCulture, out var percent)
                && percent <= 100 && shares.TryAdd(folder, percent)))
                throw new FormatException(
                    $"line {index + 1} must have a folder that no earlier line has, and a percentage from 0 to 100");
        }

        return shares;
    }

    /// <summary>Describes each part that is below its recorded share, and each assembly that has none.</summary>
    public IEnumerable<string> Shortfalls(IReadOnlyDictionary<string, int> recorded)
    {
        foreach (var share in Shares)
        {
            var isAssembly = !share.Folder.Contains('/', StringComparison.Ordinal);
            if (!recorded.TryGetValue(share.Folder, out var least) && isAssembly)
                yield return $"{share.Folder} has no recorded share; the seeds reach {share.Percent} %.";
            else if (share.Percent < least)
                yield return $"{share.Folder} has fallen from {least} % to {share.Percent} %.";
        }
    }

    private static string[] FoldersOf(string place) => place.Split('/') switch
    {
        [var project, var folder, _, ..] => [project, $"{project}/{folder}"],
        var names => [names[0]],
    };

    /// <summary>The places of one project or folder.</summary>
    internal readonly record struct Share(string Folder, int Reached, int Places)
    {
        /// <summary>The percentage of reached places, rounded down.</summary>
        public int Percent => 100 * Reached / Places;
    }
}
