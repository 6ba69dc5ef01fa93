using System.Collections;

namespace RaftKv.KeyValue;

/// <summary>
/// The pins of a state, by position. One transaction may open thousands of views, so no operation visits all pins.
/// </summary>
internal sealed class HistoryPins : IReadOnlyCollection<HistoryPin>
{
    private static readonly Comparer<HistoryPin> _oldestFirst = Comparer<HistoryPin>.Create(
        static (left, right) => (left.Position, left.Number).CompareTo((right.Position, right.Number)));

    private readonly SortedSet<HistoryPin> _pins = new(_oldestFirst);
    private long _added;

    public int Count => _pins.Count;

    /// <summary>The first record that a pin keeps; <see cref="long.MaxValue"/> without a pin.</summary>
    public long FirstPosition => _pins.Min?.Position ?? long.MaxValue;

    public HistoryPin Add(long position)
    {
        var pin = new HistoryPin(position, ++_added);
        _pins.Add(pin);
        return pin;
    }

    /// <summary>Removes a pin, if it is still there.</summary>
    public void Remove(HistoryPin pin) => _pins.Remove(pin);

    public IEnumerator<HistoryPin> GetEnumerator() => _pins.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
