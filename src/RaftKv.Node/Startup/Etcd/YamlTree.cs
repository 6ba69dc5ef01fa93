using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace RaftKv.Node.Startup;

/// <summary>A value of a YAML document. It has a text, items or entries, or none of them if it is null.</summary>
/// <param name="Line">The line in which it begins.</param>
internal sealed record YamlValue(long Line)
{
    public string? Text { get; init; }

    public List<YamlValue>? Items { get; init; }

    public OrderedDictionary<string, YamlValue>? Entries { get; init; }

    /// <summary>Whether it goes on in the next line without quotes, as after a wrong indentation.</summary>
    public bool RunsOn { get; init; }

    /// <summary>Whether other places can refer to it.</summary>
    public bool HasAnchor { get; init; }

    public bool IsEmpty => this is { Text: null or "", Items: null or [], Entries: null or { Count: 0 } };
}

/// <summary>
/// Reads the first document of a text as etcd's library does: with aliases and merge keys, and the last of two equal
/// keys counts. YamlDotNet's own tree has no merge keys, and refuses equal keys.
/// </summary>
/// <param name="text">The text.</param>
/// <param name="repeated">Gets each key that replaces an earlier one.</param>
internal sealed class YamlTree(string text, Action<Scalar> repeated)
{
    /// <summary>The reader follows the nesting by recursion. etcd's file has five levels.</summary>
    private const int MaxDepth = 8;

    private readonly Parser _parser = new(new StringReader(text));
    private readonly Dictionary<AnchorName, YamlValue> _anchors = [];

    /// <exception cref="YamlException">The text is not valid YAML.</exception>
    public YamlValue Read()
    {
        _parser.Consume<StreamStart>();
        return _parser.TryConsume<DocumentStart>(out _) ? ReadValue(depth: 0) : new YamlValue(1);
    }

    private static YamlException Invalid(ParsingEvent at, string problem) => new(at.Start, at.End, problem);

    private static bool IsNull(Scalar scalar) =>
        scalar is { Style: ScalarStyle.Plain, Value: "" or "~" or "null" or "Null" or "NULL" };

    private YamlValue ReadValue(int depth)
    {
        if (_parser.TryConsume<AnchorAlias>(out var alias))
            return _anchors.GetValueOrDefault(alias.Value) ?? throw Invalid(alias, $"no anchor is named {alias.Value}");
        var start = _parser.Consume<NodeEvent>();
        if (depth > MaxDepth)
            throw Invalid(start, $"it has more than {MaxDepth} levels");
        if (!start.Tag.IsEmpty && start.Tag.Value == "tag:yaml.org,2002:binary")
            throw Invalid(start, "write the value as text, not as !!binary");
        var value = new YamlValue(start.Start.Line)
        {
            Text = start is Scalar scalar && !IsNull(scalar) ? scalar.Value : null,
            Items = start is SequenceStart ? ReadItems(depth + 1) : null,
            Entries = start is MappingStart ? ReadEntries(depth + 1) : null,
            RunsOn = start is Scalar { Style: ScalarStyle.Plain } && start.End.Line > start.Start.Line,
            HasAnchor = !start.Anchor.IsEmpty,
        };
        if (value.HasAnchor)
            _anchors[start.Anchor] = value;
        return value;
    }

    private List<YamlValue> ReadItems(int depth)
    {
        List<YamlValue> items = [];
        while (!_parser.TryConsume<SequenceEnd>(out _))
            items.Add(ReadValue(depth));
        return items;
    }

    private OrderedDictionary<string, YamlValue> ReadEntries(int depth)
    {
        OrderedDictionary<string, YamlValue> entries = [];
        HashSet<string> written = [];
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            if (!_parser.TryConsume<Scalar>(out var key))
                throw Invalid(_parser.Current!, "a name must be a plain word; put a value with braces in quotes");
            var value = ReadValue(depth);
            if (key is { Value: "<<", Style: ScalarStyle.Plain })
            {
                Merge(entries, key, value);
                continue;
            }

            if (!written.Add(key.Value))
                repeated(key);
            entries[key.Value] = value;
        }

        return entries;
    }

    /// <summary>As in Go's yaml.v2, a merge replaces the keys before it, and the first of its mappings wins.</summary>
    private static void Merge(OrderedDictionary<string, YamlValue> entries, Scalar key, YamlValue merged)
    {
        foreach (var mapping in Enumerable.Reverse(merged.Items ?? [merged]))
        {
            var added = mapping.Entries ?? throw Invalid(key, "<< needs a mapping, or a list of them");
            foreach (var (name, value) in added)
                entries[name] = value;
        }
    }
}
