using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks that revisions never go back. If an operation begins after an answer, its revision is at least that of the
/// answer, and higher if it changes something. No two changes have the same revision.
/// </summary>
internal sealed class RevisionOrder
{
    private readonly Dictionary<long, Change> _changes = [];
    private long _latest;

    /// <summary>Whether a recovery has lost a raise that no clock can replace. That ends the check.</summary>
    public bool MayRepeat { get; set; }

    /// <summary>Call this when an operation begins.</summary>
    /// <returns>The highest revision that any client has seen.</returns>
    public long Begin() => _latest;

    /// <summary>Checks an answer.</summary>
    /// <param name="began">The result of <see cref="Begin"/>.</param>
    /// <param name="result">The answer.</param>
    /// <param name="operation">The operation.</param>
    public void End(long began, in KvResult result, Change operation)
    {
        if (MayRepeat)
            return;
        var changes = operation.Kind is KvOperation.Put or KvOperation.Append
            || (operation.Kind is KvOperation.CompareAndSwap or KvOperation.Delete && result.Succeeded);
        if (result.Revision < began + (changes ? 1 : 0))
            throw new InvariantViolationException("revisions grow",
                $"{operation} began after revision {began} and got revision {result.Revision}");
        if (changes && !_changes.TryAdd(result.Revision, operation))
            throw new InvariantViolationException("revisions grow",
                $"{operation} and {_changes[result.Revision]} both made revision {result.Revision}");
        _latest = Math.Max(_latest, result.Revision);
    }

    /// <summary>An operation and its client.</summary>
    internal readonly record struct Change(int Client, ClerkOperation Operation)
    {
        public KvOperation Kind => Operation.Kind;

        public override string ToString() => $"c{Client}.{Operation.Number} {Operation.Request}";
    }
}
