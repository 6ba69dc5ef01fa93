namespace RaftKv.Linearizability.Formats;

/// <summary>The fields of an object of kv-history-1. Each can be taken once. Mistakes are format exceptions.</summary>
internal ref struct Fields
{
    // No valid object has more fields than the mask has bits.
    private const int CountMax = 64;
    private readonly Datum[] _items;
    private ulong _taken;

    public Fields(Datum map)
    {
        _items = map.Kind == DatumKind.Map ? map.Items : throw new FormatException($"expected an object, not {map}");
        if (_items.Length > 2 * CountMax)
            throw new FormatException($"an object has more than {CountMax} fields");
    }

    /// <summary>The kind of the operation, for messages.</summary>
    public string? Kind { get; set; }

    public Datum? TakeIfPresent(string name)
    {
        for (var i = 0; i < _items.Length; i += 2)
        {
            var text = _items[i].Text;
            if (text.Length == name.Length && text[0] == name[0] && (text.Length == 1 || text == name))
            {
                _taken |= 1UL << (i / 2);
                return _items[i + 1];
            }
        }

        return null;
    }

    public Datum Take(string name) => TakeIfPresent(name)
        ?? throw new FormatException(Kind is null ? $"'{name}' is missing" : $"a {Kind} needs '{name}'");

    public readonly void CheckNoneIsLeft()
    {
        var left = 2 * (int)ulong.TrailingZeroCount(~_taken);
        if (left >= _items.Length)
            return;
        var name = _items[left].Text;
        throw new FormatException(_items.Take(left).Where((_, i) => i % 2 == 0).Any(other => other.Text == name)
            ? $"the field '{name}' appears twice"
            : $"a {Kind} has no '{name}'");
    }
}
