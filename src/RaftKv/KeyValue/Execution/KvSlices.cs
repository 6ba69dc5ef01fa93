using System.Runtime.CompilerServices;

namespace RaftKv.KeyValue;

/// <summary>
/// Lets a request pause between two steps when its slice is over. Nothing else changes the state while a command has
/// paused. Commands do go on while a read has paused, so the read keeps to the position at which it began.
/// </summary>
/// <remarks>A request awaits nothing else, so <see cref="Resume"/> runs it to its next pause or to its end.</remarks>
internal sealed class KvSlices(KvState state) : INotifyCompletion
{
    private Action? _nextStep;
    private Frozen? _frozen;

    /// <summary>Whether the request may pause at all.</summary>
    public bool MayPause { get; set; }

    public bool IsPaused => _nextStep is not null;

    /// <summary>The position that is the present for the request, see <see cref="KvPast"/>.</summary>
    public long Position => _frozen?.Position ?? state.History.End;

    /// <summary>The revision at <see cref="Position"/>.</summary>
    public long Revision => _frozen?.Revision ?? state.Revision;

    /// <summary>The oldest revision that could be read at <see cref="Position"/>.</summary>
    public long OldestRevision => _frozen?.OldestRevision ?? state.OldestRevision;

    public bool IsCompleted => !state.Work.IsSliceOver || !MayPause;

    /// <summary>
    /// Pauses the request if its slice is over. Await it between two steps. No <see cref="KvVersion"/> is valid
    /// afterwards.
    /// </summary>
    public KvSlices PauseIfDue() => this;

    /// <summary>
    /// Runs a step that may read cold bytes, and pauses until they are there (see <see cref="ColdReads"/>). So the step
    /// must find its <see cref="KvVersion"/> itself.
    /// </summary>
    public ValueTask<TResult> ReadAsync<TArgument, TResult>(TArgument argument, Func<TArgument, TResult> step) =>
        state.TryRead(argument, step, out var result) ? new(result) : RepeatAsync(argument, step);

    public KvSlices GetAwaiter() => this;

    public void GetResult()
    {
    }

    public void OnCompleted(Action continuation) => _nextStep = continuation;

    /// <summary>Continues the request that has paused.</summary>
    public void Resume()
    {
        var step = _nextStep!;
        _nextStep = null;
        step();
    }

    /// <summary>Keeps the present readable for a read that has paused, and also the past if it needs that.</summary>
    public void Freeze(bool withPast)
    {
        var pin = state.Pin(withPast ? state.History.Start : Position);
        _frozen = new Frozen(Position, Revision, OldestRevision, pin);
    }

    /// <summary>Lets the history forget what the read needed.</summary>
    public void Release()
    {
        if (_frozen is not null)
            state.Unpin(_frozen.Pin);
        _frozen = null;
    }

    private async ValueTask<TResult> RepeatAsync<TArgument, TResult>(TArgument argument, Func<TArgument, TResult> step)
    {
        while (true)
        {
            await PauseIfDue();
            if (state.TryRead(argument, step, out var result))
                return result;
        }
    }

    private sealed record Frozen(long Position, long Revision, long OldestRevision, HistoryPin Pin);
}
