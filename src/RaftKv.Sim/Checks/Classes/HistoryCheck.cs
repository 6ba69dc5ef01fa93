using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>Checks which files a node's kept history loses, and that each gap in a replay has a reason.</summary>
/// <param name="maxBytes">The limit of the history.</param>
/// <param name="isDiskLimited">Whether the node's disk may be nearly full now.</param>
/// <param name="fail">Fails the run with a problem.</param>
internal sealed class HistoryCheck(long maxBytes, Func<bool> isDiskLimited, Action<string> fail)
{
    public const string Property = "a kept history has the newest commands, within its limit";

    /// <summary>A log file and two snapshots can arrive before the node deletes old files.</summary>
    private const int ArrivingFiles = 3;

    private readonly HashSet<long> _commands = [];

    /// <summary>The number of commands in each snapshot that the server has got from a leader or a tool.</summary>
    private readonly List<long> _installed = [];
    private LogIndex _lastApplied;
    private bool _hasFailed;
    private bool _hasFailedToDelete;

    /// <summary>Notes the commands that a server runs itself. It lacks those that it gets with a snapshot.</summary>
    /// <param name="store">The store of a server that has just started.</param>
    /// <param name="snapshot">The snapshot with which it has started.</param>
    /// <param name="lastIndex">The end of the log with which it has started.</param>
    public void Observe(KvStateMachine store, LogIndex snapshot, LogIndex lastIndex)
    {
        // A repair leaves the snapshot of another member, and a recovery writes one. The log begins again after it.
        if (snapshot > _lastApplied)
        {
            _commands.Clear();
            _installed.Add(store.State.Class.Commands);
        }

        // A follower applies committed entries before its own flush, so its exit may have lost them.
        _lastApplied = LogIndex.Min(_lastApplied, lastIndex);
        store.Applied += (index, _, _) =>
        {
            _lastApplied = LogIndex.Max(_lastApplied, index);
            _commands.Add(store.State.Class.Commands);
        };
        store.Restored += () => _installed.Add(store.State.Class.Commands);
    }

    public void OperationFailed(bool isDeletion)
    {
        _hasFailed = true;
        _hasFailedToDelete |= isDeletion;
    }

    /// <summary>Call this when a file has arrived.</summary>
    /// <param name="files">The files, the oldest first.</param>
    public void Added(IReadOnlyDictionary<string, byte[]> files)
    {
        var bytes = files.Values.SkipLast(ArrivingFiles).Sum(file => (long)file.Length);
        if (bytes > maxBytes && !_hasFailedToDelete)
            fail($"the history keeps {bytes} of {maxBytes} bytes, beside its newest files");
    }

    /// <summary>Call this before a file goes.</summary>
    /// <param name="files">The files, the oldest first.</param>
    /// <param name="name">The file.</param>
    public void Deleting(IReadOnlyDictionary<string, byte[]> files, string name)
    {
        _hasFailedToDelete = false;
        var bytes = files.Values.Sum(file => (long)file.Length);
        if (name != files.Keys.First())
            fail($"the history loses {name} before {files.Keys.First()}");
        else if (bytes <= maxBytes && !isDiskLimited())
            fail($"the history loses {name}, but has only {bytes} of {maxBytes} bytes");
    }

    /// <summary>Checks the numbers of the commands that a replay has reached, in their order.</summary>
    public void Replayed(IReadOnlyList<long> numbers)
    {
        foreach (var (before, after) in numbers.Zip(numbers.Skip(1)))
        {
            // The entries after a leader's snapshot need that snapshot, and it may be deleted before the log is.
            if (_installed.Exists(number => number >= before && number <= after))
                continue;
            if (after > before + 1 && !_hasFailed && Enumerable.Sequence(before + 1, after, 1).All(_commands.Contains))
                fail($"a replay skips from command {before} to {after}, although the server has run them all");
        }
    }
}
