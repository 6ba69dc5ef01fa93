using RaftKv.Diagnostics;

namespace RaftKv.Consensus;

/// <summary>
/// The configurations in the snapshot and the log after it. Each applies from its entry on, committed or not (paper
/// §6). This class follows every change of the log, so its content depends only on snapshot and log.
/// </summary>
internal sealed class ConfigurationHistory
{
    private readonly List<(LogIndex Index, Configuration Configuration)> _known = [];

    public ConfigurationHistory(LogIndex snapshot, Configuration configuration) => Restart(snapshot, configuration);

    /// <summary>The current configuration.</summary>
    public Configuration Current => _known[^1].Configuration;

    /// <summary>The log index of the current configuration; the snapshot's index if it comes from there.</summary>
    public LogIndex CurrentIndex => _known[^1].Index;

    /// <summary>The configuration that applied at a position. The position must not be before the snapshot.</summary>
    public Configuration At(LogIndex index)
    {
        for (var i = _known.Count - 1; i >= 0; i--)
        {
            if (_known[i].Index <= index)
                return _known[i].Configuration;
        }

        throw new InvariantViolationException(
            "configuration is a function of snapshot and log", $"asked for {index}, known from {_known[0].Index}");
    }

    /// <summary>Whether a server is a voter in the configuration at a position, or in a later one.</summary>
    public bool IsVoter(NodeId id, LogIndex from)
    {
        for (var i = _known.Count - 1; i >= 0; i--)
        {
            if (_known[i].Configuration.IsVoter(id))
                return true;
            if (_known[i].Index <= from)
                return false;
        }

        return false;
    }

    /// <summary>Whether a server was a member and is not in the current configuration.</summary>
    /// <remarks>Each turn of a replica asks this, so it allocates nothing.</remarks>
    public bool HasRemoved(NodeId id)
    {
        if (Current.Find(id) is not null)
            return false;
        foreach (var (_, configuration) in _known)
        {
            if (configuration.Find(id) is not null)
                return true;
        }

        return false;
    }

    /// <summary>Adds an appended entry.</summary>
    /// <returns>Whether the entry changed the current configuration.</returns>
    public bool Append(in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Configuration)
            return false;
        if (!ConfigurationCodec.TryDecode(entry.Data.Span, out var configuration))
            throw new InvariantViolationException(
                "configuration entry",
                $"entry {entry.Index} cannot be decoded: {ConfigurationCodec.Problem(entry.Data.Span)}");
        _known.Add((entry.Index, configuration));
        return true;
    }

    /// <summary>Removes the entries from <paramref name="index"/> on.</summary>
    /// <returns>Whether this changed the current configuration.</returns>
    public bool TruncateFrom(LogIndex index)
    {
        var count = _known.Count;
        while (CurrentIndex >= index)
            _known.RemoveAt(_known.Count - 1);
        return _known.Count < count;
    }

    /// <summary>Drops configurations that are only needed before the snapshot at <paramref name="index"/>.</summary>
    public void CoverThrough(LogIndex index)
    {
        var superseded = 0;
        while (superseded + 1 < _known.Count && _known[superseded + 1].Index <= index)
            superseded++;
        _known.RemoveRange(0, superseded);
    }

    /// <summary>Starts again after a snapshot with this configuration.</summary>
    public void Restart(LogIndex snapshot, Configuration configuration)
    {
        _known.Clear();
        _known.Add((snapshot, configuration));
    }
}
