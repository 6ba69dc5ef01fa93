using System.Buffers;
using System.IO.Hashing;
using System.Text;

namespace RaftKv.KeyValue;

/// <summary>
/// The part of a store's state that belongs to its <see cref="IHostedClass"/>. Until the first command, snapshots and
/// hashes do not contain it. The operator's tools lack the class, so they keep its bytes as they are.
/// </summary>
internal sealed class ClassState(KvOptions options)
{
    /// <summary>Says why a program without a class cannot use some data.</summary>
    public const string NeedsHost = "this program hosts no replicated class";

    private IHostedInstance? _instance;
    private byte[] _stored = [];

    // A hash of all commands and their results. A hash of the state would cost a snapshot after each command.
    private ulong _digest;

    /// <summary>The name of the class that has written the state.</summary>
    public string Name { get; private set; } = options.Class?.Name ?? "";

    /// <summary>The number of commands that the class has run or refused.</summary>
    public long Commands { get; private set; }

    /// <summary>The length of the state in the last snapshot.</summary>
    public long Bytes { get; private set; }

    public bool IsUsed => Commands > 0;

    /// <summary>Why this program cannot run a request; <see langword="null"/> if it can.</summary>
    public string? WhyUnknown(KvRequest request) =>
        !request.IsOfClass ? null : options.Class is { } hosted ? hosted.WhyUnknown(request) : NeedsHost;

    /// <summary>Runs a call or a query.</summary>
    /// <exception cref="IOException">The log has a command of another program, or of a newer one.</exception>
    public KvResult Run(KvRequest request)
    {
        _instance ??= options.Class?.Create() ?? throw new IOException($"The log has a {request}, but {NeedsHost}.");
        var result = _instance.Run(request, Commands);
        if (request.IsReadOnly)
            return result;
        Commands++;
        _digest = HashMixer.Mix(_digest, XxHash3.HashToUInt64(request.Value.Span, (long)KvResultCodec.Digest(result)));
        return result;
    }

    /// <summary>Adds this part to the hash of a state.</summary>
    public ulong AddTo(ulong hash) => IsUsed ? HashMixer.Mix(hash, HashMixer.Mix(_digest, (ulong)Commands)) : hash;

    /// <summary>Writes the name, the number of commands, their hash, and the state.</summary>
    public void Write(IBufferWriter<byte> destination)
    {
        var name = Encoding.UTF8.GetBytes(Name);
        var state = _instance?.Save() ?? _stored;
        Bytes = state.Length;
        var writer = new SpanWriter(destination.GetSpan(name.Length + state.Length + (4 * SpanWriter.MaxVarintBytes)));
        writer.Bytes(name);
        writer.Varint((ulong)Commands);
        writer.Fixed64(_digest);
        writer.Bytes(state);
        destination.Advance(writer.Written);
    }

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    /// <exception cref="IOException">The state is whole, but this program cannot serve it.</exception>
    public void Read(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        var name = Encoding.UTF8.GetString(block[reader.Bytes("name of the class")]);
        Commands = reader.Number("number of commands", 1, long.MaxValue);
        _digest = reader.Fixed64("hash of the commands");
        var state = block[reader.Bytes("state of the class")].ToArray();
        Bytes = state.Length;
        if (options.Class is { } hosted)
        {
            _instance = Load(hosted, state, name);
            return;
        }

        if (options.IsServed)
            throw new IOException($"The snapshot has the state of the class {name}, but {NeedsHost}.");
        Name = name;
        _stored = state;
    }

    private static IHostedInstance Load(IHostedClass hosted, byte[] state, string name)
    {
        try
        {
            return hosted.Load(state);
        }
        catch (InvalidDataException unfit)
        {
            throw new IOException($"{hosted.Name} cannot load the snapshot of {name}: {unfit.Message}", unfit);
        }
    }
}
