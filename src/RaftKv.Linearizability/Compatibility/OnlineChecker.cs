using System.ComponentModel;

namespace RaftKv.Linearizability.Online;

/// <summary>Receives the events of a history while it happens.</summary>
[Obsolete("Record the history, and call Checker.Check.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IHistoryWatcher<in TInput, in TOutput>
{
    /// <summary>A process calls an operation. It must have no other one open.</summary>
    void Invoke(int process, TInput input);

    /// <summary>A process gets its answer. Returns false if the history is now illegal.</summary>
    bool Return(int process, TOutput output);

    /// <summary>A process will never learn the outcome of its operation.</summary>
    void Unknown(int process);

    /// <summary>The operation of a process certainly did not happen.</summary>
    void Discard(int process);
}

/// <summary>
/// Checks a history while it happens. It keeps the history, and checks all operations of a key again after each answer,
/// so the time grows with the square of their number. Not thread-safe.
/// </summary>
[Obsolete("Record the history, and call Checker.Check.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class OnlineChecker<TState, TInput, TOutput> : IHistoryWatcher<TInput, TOutput>
    where TInput : notnull
{
    private readonly Func<IReadOnlyList<Operation<TInput, TOutput>>, Verdict> _check;
    private readonly Action<TInput, TouchedKeys> _touch;
    private readonly HistoryRecorder<TInput, TOutput> _all = new();
    private readonly Dictionary<string, HistoryRecorder<TInput, TOutput>> _keys = [];
    private readonly Dictionary<int, (int InAll, HistoryRecorder<TInput, TOutput> Key, int InKey)> _open = [];
    private readonly HashSet<HistoryRecorder<TInput, TOutput>> _undecided = [];
    private bool _areKeysJoined;

    /// <summary>Creates a checker. It gives up on a key if one answer takes more than <c>stepsMax</c> steps.</summary>
    public OnlineChecker(IModel<TState, TInput, TOutput> model, long stepsMax = 100_000) =>
        (_check, _touch) = Bind(model, stepsMax);

    /// <summary>Creates a checker for a <see cref="KvModel"/>, whose state was <c>KvState</c>.</summary>
    public OnlineChecker(IModel<KvModelState, TInput, TOutput> model, long stepsMax = 100_000) =>
        (_check, _touch) = Bind(model, stepsMax);

    /// <summary>Whether an answer was impossible.</summary>
    public bool IsIllegal { get; private set; }

    /// <summary>Whether every answer was checked.</summary>
    public bool IsComplete => _undecided.Count == 0;

    /// <summary>The number of events so far.</summary>
    public long Events { get; private set; }

    /// <inheritdoc/>
    public void Invoke(int process, TInput input)
    {
        var touched = new OneKey();
        _touch(input, touched);
        _areKeysJoined |= touched.AreSeveral;
        if (!_keys.TryGetValue(touched.Name ?? "", out var key))
            _keys.Add(touched.Name ?? "", key = new());
        Events++;
        _open.Add(process, (_all.Call(process, input, Events), key, key.Call(process, input, Events)));
    }

    /// <inheritdoc/>
    public bool Return(int process, TOutput output)
    {
        Events++;
        if (IsIllegal || !_open.Remove(process, out var open))
        {
            _open.Remove(process);
            return !IsIllegal;
        }

        _all.Return(open.InAll, output, Events);
        open.Key.Return(open.InKey, output, Events);
        var part = _areKeysJoined ? _all : open.Key;
        var verdict = _undecided.Contains(part) ? Verdict.Unknown : _check(part.ToHistory());
        if (verdict == Verdict.Unknown)
            _undecided.Add(part);
        IsIllegal = verdict == Verdict.Illegal;
        return !IsIllegal;
    }

    /// <inheritdoc/>
    public void Unknown(int process)
    {
        Events++;
        _open.Remove(process);
    }

    /// <inheritdoc/>
    public void Discard(int process)
    {
        Events++;
        if (!_open.Remove(process, out var open))
            return;
        _all.Discard(open.InAll);
        open.Key.Discard(open.InKey);
    }

    private static (Func<IReadOnlyList<Operation<TInput, TOutput>>, Verdict>, Action<TInput, TouchedKeys>) Bind<T>(
        IModel<T, TInput, TOutput> model, long stepsMax) =>
        (history => Checker.Check(model, history, new Budget { Steps = stepsMax }).Verdict, model.Touch);

    private sealed class OneKey : TouchedKeys
    {
        public string? Name { get; private set; }

        public bool AreSeveral { get; private set; }

        public override void Touch(string key) => AreSeveral |= key != (Name ??= key);

        public override void TouchRange(string from, string? end) => AreSeveral = true;
    }
}
