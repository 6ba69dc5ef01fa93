using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Seeds;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>Finds the properties that a seed can violate, and the files that check them.</summary>
internal static partial class PropertyIndex
{
    public const string Simulator = "src/RaftKv.Sim/";

    /// <returns>The files of each property.</returns>
    public static SortedDictionary<string, SortedSet<string>> Read()
    {
        var sources = Repository.Sources.Where(MayCheck).ToDictionary(file => file, Repository.Read);
        var index = new SortedDictionary<string, SortedSet<string>>(StringComparer.OrdinalIgnoreCase);
        foreach (var (file, code) in sources)
        {
            foreach (var (property, constant) in PropertiesIn(file, code))
            {
                index.TryAdd(property, new SortedSet<string>(StringComparer.Ordinal));
                index[property].UnionWith(constant is null ? [file] : UsersOf(constant, file, sources));
            }
        }

        return index;
    }

    private static bool MayCheck(string file) =>
        Path.GetFileName(file) is not ("PropertyText.cs" or "SeedChecks.cs" or "LastRefusals.cs")
        && (file.StartsWith(Simulator, StringComparison.Ordinal)
            || file.StartsWith("src/RaftKv/Consensus/", StringComparison.Ordinal)
            || file is "src/RaftKv.Sim.Engine/World/Scheduler.cs");

    /// <summary>A text is a property if a report explains it, or if the code passes it as one.</summary>
    private static IEnumerable<(string Property, string? Constant)> PropertiesIn(string file, string code)
    {
        var passed = Argument().Matches(code).Select(match => match.Groups[1].Value).ToHashSet();
        foreach (Match literal in Literal().Matches(code))
        {
            var text = literal.Groups["text"].Value;
            var constant = literal.Groups["constant"] is { Success: true } name ? name.Value : null;
            var isExplained = (PropertyText.Of(text) ?? EtcdProperties.Explain(text)) is not null;
            var isMistake = Path.GetFileName(file) == "ClassMistakes.cs" && literal.Groups["public"].Success;
            if (isExplained || isMistake || constant == "Property"
                || passed.Contains(constant ?? $"\"{text}\""))
                yield return (text, constant);
        }
    }

    /// <summary>The file that declares a constant counts only if it is no mere list.</summary>
    private static IEnumerable<string> UsersOf(string constant, string file, Dictionary<string, string> sources)
    {
        var type = Path.GetFileNameWithoutExtension(file);
        var use = new Regex($@"\b{type}\.{constant}\b");
        var users = sources.Keys.Where(other => use.IsMatch(sources[other]) && !IsList(other)).ToList();
        return IsList(file) && users.Count > 0 ? users : users.Append(file);
    }

    private static bool IsList(string file) => Path.GetFileName(file) is "Promise.cs" or "EtcdProperties.cs";

    /// <summary>A text in quotes, with the name of its constant if it has one.</summary>
    [GeneratedRegex(
        @"(?:(?<public>public )?(?:const string|Promise) (?<constant>\w+) = (?:new\(\s*)?)?"
        + """(?<!\$)"(?<text>[\w `'=<,.-]+)"(?=[,;)\s])""")]
    private static partial Regex Literal();

    /// <summary>The first of several arguments of a failure, or the second of three of a requirement.</summary>
    [GeneratedRegex(
        """(?:(?:Fail|Violated|ViolationException)\(\s*|Require\([^;"]*?,\s*)"""
        + """("[^"]+"|[A-Z]\w+),\s*(?:\$?"(?!")|\w+\))""")]
    private static partial Regex Argument();
}
