using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Scheduling;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Reads the output of <see cref="ReplicaCut"/>: the configuration, then the state machine's content.
/// </summary>
/// <param name="state">The state machine; <see langword="null"/> to read only the configuration.</param>
/// <param name="completed">Called when the state machine has its new state.</param>
internal sealed class ReplicaRestore(ISnapshotRestore? state, Action? completed = null)
    : ISnapshotRestore, IPausingRestore
{
    private readonly MarkedRestore? _state = state is null ? null : new(state);
    private readonly AsyncRestore? _async = state as AsyncRestore;
    private readonly ILazyRestore? _lazy = state as ILazyRestore;
    private byte[] _head = new byte[ReplicaCut.LengthBytes];
    private Queue<SnapshotFile>? _lentFiles;
    private int _read;
    private Configuration? _configuration;

    /// <summary>Is awaited before each chunk.</summary>
    public Func<Task> Pause { get; init; } = static () => Task.CompletedTask;

    /// <summary>Whether <see cref="Configuration"/> has been read.</summary>
    public bool HasConfiguration => _configuration is not null;

    /// <summary>The configuration in force at the snapshot.</summary>
    public Configuration Configuration => _configuration ?? throw Malformed("ends before its configuration");

    /// <summary>Completes when an asynchronous machine has its new state. Await it after the last chunk.</summary>
    public Task Ended => _async?.Ended ?? Task.CompletedTask;

    /// <summary>The bytes of the snapshot so far.</summary>
    public long BytesRead { get; private set; }

    /// <summary>Lets the state leave parts in the files that will be read, if it wants to.</summary>
    public void Offer(SnapshotChain chain)
    {
        if (_lazy?.TryBeLazy(chain.StreamBytes) == true)
            _lentFiles = new(chain.Files);
    }

    public void Read(ReadOnlySpan<byte> bytes)
    {
        BytesRead += bytes.Length;
        while (_configuration is null)
        {
            var taken = Math.Min(bytes.Length, _head.Length - _read);
            bytes[..taken].CopyTo(_head.AsSpan(_read));
            bytes = bytes[taken..];
            _read += taken;
            if (_read < _head.Length)
                return;
            if (_head.Length == ReplicaCut.LengthBytes)
                Array.Resize(ref _head, ReplicaCut.LengthBytes + Length());
            else if (_head.AsSpan(ReplicaCut.LengthBytes) is var encoded
                && !ConfigurationCodec.TryDecode(encoded, out _configuration))
                throw Malformed($"has an invalid configuration: {ConfigurationCodec.Problem(encoded)}");
            else if (_lentFiles?.Dequeue().Lend() is { } loan)
                _lazy!.BeginFile(loan, _head.Length, loan);
        }

        if (!bytes.IsEmpty)
            _state?.Read(bytes);
    }

    public void BeginChanges()
    {
        _ = Configuration;
        (_head, _read, _configuration) = (new byte[ReplicaCut.LengthBytes], 0, null);
        _state?.BeginChanges();
    }

    public Task WaitAsync() => _async?.WaitAsync() ?? WaitForScratchAsync();

    public void Complete()
    {
        _ = Configuration;
        _state?.Complete();
        completed?.Invoke();
    }

    /// <summary>Reads only the configuration of a snapshot, which is at the beginning of its file.</summary>
    public static async Task<Configuration> ReadConfigurationAsync(SnapshotFile file)
    {
        var head = new ReplicaRestore(null);
        for (var offset = 0L; !head.HasConfiguration && offset < file.StreamBytes;)
        {
            var data = await file.ReadAsync(offset);
            head.Read(data.Span);
            offset += data.Length;
        }

        return head.Configuration;
    }

    private async Task WaitForScratchAsync()
    {
        try
        {
            if (_lazy is not null)
                await _lazy.WaitAsync();
        }
        catch (IOException failure)
        {
            StateMachineFault.Mark(failure);
            throw;
        }

        await Pause();
    }

    private int Length()
    {
        var length = BinaryPrimitives.ReadInt32LittleEndian(_head);
        return length is > 0 and <= ConfigurationCodec.MaxBytes ? length : throw Malformed($"declares {length} bytes");
    }

    private static InvalidDataException Malformed(string what) => new($"A snapshot {what}.");
}
