using System.Globalization;

namespace RaftKv.Sim.World;

/// <summary>Records the events of a world: always as a hash, and on request also as text.</summary>
/// <remarks>
/// The text does not depend on the culture and has no object hashes or stack traces, so it is the same on every
/// machine.
/// </remarks>
internal sealed class Trace
{
    private Queue<TraceLine>? _lines;
    private readonly int _maxLines;
    private long _dropped;

    /// <param name="record">Whether to keep the lines. The hash is always computed.</param>
    /// <param name="maxLines">The maximum number of lines. The oldest are dropped first.</param>
    public Trace(bool record = false, int maxLines = 1_000_000)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxLines);
        _lines = record ? new Queue<TraceLine>() : null;
        _maxLines = maxLines;
    }

    public TraceHash Hash { get; } = new();

    public bool IsRecording => _lines is not null;

    /// <summary>Whether the run is over. The events of its cleanup get no lines.</summary>
    public bool HasEnded { get; set; }

    /// <summary>The incident to which new lines belong; null: none.</summary>
    public Incident? Incident { get; set; }

    /// <summary>The states of the nodes for the picture, oldest first; null: they are not recorded.</summary>
    public List<StateChange>? States { get; set; }

    /// <summary>The recorded lines, oldest first.</summary>
    public IReadOnlyCollection<TraceLine> Lines => _lines is null ? [] : _lines;

    /// <summary>The lines that <see cref="CutAfter"/> has removed.</summary>
    public IReadOnlyList<TraceLine> CutLines { get; private set; } = [];

    /// <summary>Writes the number of dropped lines, and the lines.</summary>
    public void WriteTo(TextWriter writer)
    {
        if (_dropped > 0)
            writer.WriteLine(string.Create(CultureInfo.InvariantCulture, $"The first {_dropped} lines are not kept."));
        // A stuck run may still add lines.
        foreach (var line in _lines?.ToArray() ?? [])
            writer.WriteLine(line);
    }

    /// <summary>Removes the lines and states after a time.</summary>
    public void CutAfter(long timeTicks)
    {
        CutLines = [.. Lines.SkipWhile(line => line.TimeTicks <= timeTicks), .. CutLines];
        _lines = _lines is null ? null : new(_lines.TakeWhile(line => line.TimeTicks <= timeTicks));
        States?.RemoveAll(change => change.TimeTicks > timeTicks);
    }

    public void Add(in TraceLine line)
    {
        if (_lines is null || HasEnded)
            return;
        if (_lines.Count == _maxLines)
        {
            _lines.Dequeue();
            _dropped++;
        }

        _lines.Enqueue(line with { Incident = line.Incident ?? Incident });
    }
}
