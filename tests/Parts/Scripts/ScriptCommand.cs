using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftKv.Parts.Scripts;

/// <summary>
/// One command: its name, followed by arguments and by options of the form <c>name=value</c> or <c>name=(a,b)</c>.
/// </summary>
internal sealed partial class ScriptCommand
{
    private readonly Dictionary<string, string> _options = [];
    private readonly List<string> _words = [];

    public ScriptCommand(string text)
    {
        var parts = Part().Matches(text).Select(match => match.Value).ToArray();
        Verb = parts[0];
        foreach (var part in parts[1..])
        {
            var equals = part.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0)
                _words.Add(part);
            else
                _options.Add(part[..equals], part[(equals + 1)..]);
        }
    }

    public string Verb { get; }

    /// <summary>The arguments that are not options.</summary>
    public IReadOnlyList<string> Words => _words;

    /// <summary>The arguments as numbers.</summary>
    public int[] Numbers => [.. _words.Select(Number)];

    public string? Option(string name) => _options.GetValueOrDefault(name);

    public int Option(string name, int otherwise) =>
        _options.TryGetValue(name, out var value) ? Number(value) : otherwise;

    public bool Flag(string name) => Option(name) is { } value && bool.Parse(value);

    /// <summary>The parts of an option <c>name=(a,b)</c>; empty without the option.</summary>
    public string[] List(string name) =>
        _options.TryGetValue(name, out var value)
            ? value.Trim('(', ')').Split([',', ' '], StringSplitOptions.RemoveEmptyEntries)
            : [];

    public int[] NumberList(string name) => [.. List(name).Select(Number)];

    /// <summary>Refuses unknown options. Otherwise, a misspelt option would be ignored.</summary>
    public void Knows(params ReadOnlySpan<string> options)
    {
        foreach (var option in _options.Keys)
        {
            if (!options.Contains(option))
                throw new FormatException($"{Verb} has no option '{option}'.");
        }
    }

    public static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"(?:\([^)]*\)|[^\s(])+")]
    private static partial Regex Part();
}
