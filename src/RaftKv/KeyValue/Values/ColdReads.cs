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
    /// <summary>The most values that a load reads beside the missed one.</summary>
    public const int MostAhead = 31;

    private readonly List<(MovableBytes Source, ArraySegment<byte> Bytes)> _held = [];

    // What the next load also reads, and what the last one has.
    private readonly List<MovableBytes> _wanted = [];
    private readonly List<(MovableBytes Source, ArraySegment<byte> Bytes)> _ahead = [];
    private (MovableBytes Source, bool IsKept)? _missed;
    private bool _hasSucceeded;

    /// <summary>Whether an attempt has missed bytes, so that all others fail until <see cref="LoadAsync"/>.</summary>
    public bool IsWaiting => _missed is not null;

    /// <summary>Whether the missed bytes will return to the memory for all readers.</summary>
    public bool WillShare => _missed is { IsKept: true, Source.Space.Memory.IsCongested: false };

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

    /// <summary>Reads the missed bytes off the loop, if there are any.</summary>
    /// <exception cref="IOException">The disk has failed.</exception>
    public async Task LoadAsync()
    {
        if (_missed is not { } missed)
            return;
        var load = missed.Source.LoadAsync(missed.IsKept);
        var further = _wanted.ConvertAll(source => (Source: source, Load: source.LoadAsync(isKept: false)));
        _wanted.Clear();
        _ahead.Clear();
        var bytes = await load;
        foreach (var (source, next) in further)
        {
            if (await next is { } ahead)
                _ahead.Add((source, ahead));
        }

        // A caller that has given up may have asked again.
        if (_missed != missed)
            return;
        _missed = null;
        if (bytes is not null)
            _held.Add((missed.Source, bytes.Value));
    }

    /// <summary>
    /// Lets the next load also read the cold ones among the values that the next steps will need, up to a small size.
    /// That saves each of them a change of threads.
    /// </summary>
    public void ReadAhead(IEnumerable<KvEntry> entries)
    {
        if (_missed is not { Source: var missed })
            return;
        _wanted.Clear();
        long room = missed.Space.Memory.Sizes.EvictedBytes;
        foreach (var entry in entries.Take(MostAhead))
        {
            if (entry.Movable is not { IsCold: true } value || value == missed)
                continue;
            if ((room -= value.Length) < 0)
                return;
            _wanted.Add(value);
        }
    }

    /// <summary>Whether the missed bytes are the present value of an entry.</summary>
    public bool HasMissed(KvEntry entry) => _missed is { } missed && missed.Source == entry.Movable;

    /// <summary>The bytes if the last step or the last load has read them; else <see langword="null"/>.</summary>
    public ArraySegment<byte>? Find(MovableBytes source) => Find(_held, source) ?? Find(_ahead, source);

    /// <summary>Keeps the bytes that an attempt has read.</summary>
    public void Hold(MovableBytes source, ArraySegment<byte> bytes)
    {
        if (IsTrying && Find(_held, source) is null)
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

    private static ArraySegment<byte>? Find(List<(MovableBytes, ArraySegment<byte>)> loaded, MovableBytes wanted)
    {
        foreach (var (source, bytes) in loaded)
        {
            if (source == wanted)
                return bytes;
        }

        return null;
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
