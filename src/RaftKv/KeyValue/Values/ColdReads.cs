using System.Diagnostics.CodeAnalysis;

namespace RaftKv.KeyValue;

/// <summary>
/// Lets one reader of a store wait for cold bytes without blocking the loop. Each of its steps is an attempt. One
/// that misses bytes is given up and ends the slice. The reader then awaits <see cref="LoadAsync"/>, and repeats it.
/// </summary>
/// <remarks>
/// All bytes of a step stay here until it has succeeded, so it advances however small the memory is. They stay until
/// the next attempt, so that a command can change what it has just read. Outside an attempt, a read of other bytes
/// blocks. So a forgotten attempt costs time, but gives no wrong answer.
/// </remarks>
internal sealed class ColdReads
{
    private readonly List<(MovableBytes Source, ArraySegment<byte> Bytes)> _held = [];
    private (MovableBytes Source, bool IsKept)? _missed;
    private bool _hasSucceeded;

    /// <summary>Whether an attempt has missed bytes, so that all others fail until <see cref="LoadAsync"/>.</summary>
    public bool IsWaiting => _missed is not null;

    /// <summary>Whether an attempt is running.</summary>
    public bool IsTrying { get; private set; }

    /// <summary>Makes this the reader of a state, until the result is disposed. Do not await meanwhile.</summary>
    public Scope Enter(KvState state) =>
        state is { HasHistory: true, Scratch: { HasColdBytes: true, Memory.IsOffLoop: true } space }
            ? new(this, space)
            : default;

    /// <summary>Attempts a step. It must have no effect before its last read.</summary>
    public bool TryRun<TArgument, TResult>(
        TArgument argument, Func<TArgument, TResult> step, [MaybeNullWhen(false)] out TResult result)
    {
        result = default;
        if (IsWaiting)
            return false;
        if (_hasSucceeded)
            _held.Clear();
        IsTrying = true;
        try
        {
            result = step(argument);
            return _hasSucceeded = true;
        }
        catch (MissException)
        {
            return _hasSucceeded = false;
        }
        finally
        {
            IsTrying = false;
        }
    }

    /// <summary>Reads the missed bytes off the loop.</summary>
    /// <exception cref="IOException">The disk has failed.</exception>
    public async Task LoadAsync()
    {
        var (source, isKept) = _missed!.Value;
        if (await source.LoadAsync(isKept) is { } bytes)
            _held.Add((source, bytes));
        _missed = null;
    }

    /// <summary>The bytes that the last step has read; <see langword="null"/> if these are not among them.</summary>
    public ArraySegment<byte>? Find(MovableBytes source)
    {
        foreach (var held in _held)
        {
            if (held.Source == source)
                return held.Bytes;
        }

        return null;
    }

    /// <summary>Keeps the bytes that an attempt has read.</summary>
    public void Hold(MovableBytes source, ArraySegment<byte> bytes)
    {
        if (IsTrying && Find(source) is null)
            _held.Add((source, bytes));
    }

    /// <summary>Gives the running attempt up.</summary>
    /// <param name="source">The bytes that it lacks.</param>
    /// <param name="isKept">Whether they return to the memory for all readers.</param>
    [DoesNotReturn]
    public void Miss(MovableBytes source, bool isKept)
    {
        _missed = (source, isKept);
        throw new MissException();
    }

    /// <summary>See <see cref="Enter"/>.</summary>
    public readonly ref struct Scope
    {
        private readonly ScratchSpace? _space;
        private readonly ColdReads? _outer;

        public Scope(ColdReads reader, ScratchSpace space)
        {
            _space = space;
            _outer = space.Reader;
            space.Reader = reader;
        }

        public void Dispose()
        {
            if (_space?.Reader is { IsWaiting: false } reader)
                reader._held.Clear();
            _space?.Reader = _outer;
        }
    }

    [SuppressMessage("Design", "CA1032", Justification = "It never leaves this class.")]
    private sealed class MissException : InvalidOperationException;
}
