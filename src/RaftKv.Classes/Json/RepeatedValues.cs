namespace RaftKv.Classes.Json;

/// <summary>Finds the values that a state holds once, and that a <see cref="GraphWriter"/> writes again.</summary>
internal sealed class RepeatedValues
{
    /// <summary>A shorter value, such as an id, takes little more than a reference to it.</summary>
    private const int LeastBytes = 64;

    private readonly HashSet<object> _objects = new(ReferenceEqualityComparer.Instance);

    // An ImmutableArray is boxed anew each time, but it is equal only to one with the same array.
    private readonly HashSet<object> _immutable = [];
    private readonly Stack<(long Start, long Bytes, string Field)> _repeats = [];

    /// <summary>The length of all further copies.</summary>
    public long Bytes => _repeats.Sum(repeat => repeat.Bytes);

    /// <summary>The field with most of those bytes. There must be some.</summary>
    public string Field =>
        _repeats.GroupBy(repeat => repeat.Field).MaxBy(repeats => repeats.Sum(repeat => repeat.Bytes))!.Key;

    /// <summary>Notes a value after all its parts.</summary>
    public void Wrote(object value, Shape shape, long start, long end, string field)
    {
        var seen = shape is ImmutableShape ? _immutable : _objects;
        if (end - start < LeastBytes || seen.Add(value))
            return;
        while (_repeats.TryPeek(out var part) && part.Start >= start)
            _repeats.Pop();
        _repeats.Push((start, end - start, field));
    }
}
