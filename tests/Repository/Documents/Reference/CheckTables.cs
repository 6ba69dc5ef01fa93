using RaftKv.Rigs;
using RaftKv.Sim.Checks;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>Writes the tables that lead from the output of a seed to the code of its checks.</summary>
internal static class CheckTables
{
    public const string Page = "src/RaftKv.Sim/Checks/README.md";

    /// <summary>Replaces the tables in the text of the page.</summary>
    public static string Into(string page)
    {
        var withChecks = Replace(page, ["check", "demands", "seeds", "left out"], SeedChecks.All.Select(RowOf));
        var withGuarantees = Replace(withChecks, ["property", "judged by"], GuaranteeChecks.Read().Select(RowOf));
        return Replace(withGuarantees, ["property", "checked in"], PropertyIndex.Read().Select(RowOf));
    }

    private static string Replace(string page, string[] header, IEnumerable<string[]> rows)
    {
        var start = page.IndexOf($"| {string.Join(" | ", header)} |", StringComparison.Ordinal);
        var end = page.IndexOf("\n\n", start, StringComparison.Ordinal);
        var table = Markdown.Table(header, rows).TrimEnd('\n');
        return page[..start] + table + (end < 0 ? "\n" : page[end..]);
    }

    private static string[] RowOf(SeedCheck check)
    {
        var file = Repository.Sources.Single(path => path.StartsWith(PropertyIndex.Simulator, StringComparison.Ordinal)
            && Path.GetFileName(path) == check.File);
        var link = $"[{check.Name}](../{file[PropertyIndex.Simulator.Length..]})";
        var share = check.DrawnBy?.Text ?? "all";
        var seeds = check.Needs is null ? share : $"{check.Needs.Name}: {share}";
        List<string> omissions =
            [.. check.Excludes.Select(each => $"{string.Join(", ", each.Traits.Select(t => t.Name))}: {each.Reason}")];
        if (check.SkippedIf is not null)
            omissions.Add($"if {check.SkippedIf}");
        return [link, check.Demand, seeds, string.Join("<br>", omissions)];
    }

    private static string[] RowOf((string Property, SeedCheck[] Checks) guarantee) =>
        [Markdown.Code(guarantee.Property), string.Join("; ", guarantee.Checks.Select(check => check.Name))];

    private static string[] RowOf(KeyValuePair<string, SortedSet<string>> property)
    {
        var name = property.Key.Contains('`') ? $"`` {property.Key} ``" : Markdown.Code(property.Key);
        return [name, string.Join(", ", property.Value.Select(ShortNameOf).Select(Markdown.Code))];
    }

    /// <summary>The name of a file, if it is the simulator's and no other file has it.</summary>
    private static string ShortNameOf(string file)
    {
        var name = Path.GetFileName(file);
        var isUnique = Repository.Sources.Count(other => Path.GetFileName(other) == name) == 1;
        var isOfSimulator = file.StartsWith(PropertyIndex.Simulator, StringComparison.Ordinal);
        return isUnique && isOfSimulator ? name : file.Replace(PropertyIndex.Simulator, "", StringComparison.Ordinal);
    }
}
