namespace RaftKv.Sim.Programs;

/// <summary>Counts the errors that the processes of one host write to their console.</summary>
internal sealed class LoggedErrors
{
    private const int MostKinds = 100;

    /// <summary>.NET's logger gives the category, the message and the exception a line each.</summary>
    private const int MostLines = 3;

    private readonly OrderedDictionary<string, Error> _kinds = [];
    private readonly List<string> _entry = [];
    private long _entryTicks;

    /// <summary>Reads a line that is no stack frame.</summary>
    public void Read(string line, long ticks)
    {
        if (_entry.Count > 0 && ticks == _entryTicks && LogLine.IsDetail(line))
        {
            if (_entry.Count < MostLines)
                _entry.Add(line);
            return;
        }

        EndEntry();
        _entryTicks = ticks;
        if (LogLine.IsError(line))
            _entry.Add(line);
    }

    /// <summary>Returns the most repeated error, and among equals the latest; null: there is none.</summary>
    public Error? MostRepeated() => All().MaxBy(error => (error.Count, error.LastTicks));

    /// <summary>Returns one error of each kind.</summary>
    public IEnumerable<Error> All()
    {
        EndEntry();
        return _kinds.Values;
    }

    public void Clear()
    {
        _entry.Clear();
        _kinds.Clear();
    }

    private void EndEntry()
    {
        if (_entry.Count == 0)
            return;
        var text = OneLine.Of(string.Join(' ', _entry));
        _entry.Clear();
        var kind = LogLine.WithoutNumbers(text);
        var before = _kinds.GetValueOrDefault(kind)?.Count ?? 0;
        if (before == 0 && _kinds.Count == MostKinds)
            _kinds.Remove(_kinds.MinBy(other => other.Value.Count).Key);
        _kinds[kind] = new Error(text, before + 1, _entryTicks);
    }

    /// <summary>An error, with the text and the time of its last repetition.</summary>
    internal sealed record Error(string Text, long Count, long LastTicks);
}
