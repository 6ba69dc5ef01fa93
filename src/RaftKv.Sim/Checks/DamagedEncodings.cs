using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Damages encoded values behind their checksums, as a faulty sender does. A decoder must refuse them, unless they are
/// exactly the encoding of another value.
/// </summary>
internal sealed class DamagedEncodings(IDecisions choose)
{
    private const string Property = "a wrong message is refused";

    public void Check(KvCommand command) => Check("a command", KvCommandCodec.Encode(command), bytes =>
    {
        try
        {
            var read = KvCommandCodec.Decode(bytes);
            read.Limits.Validate();
            return KvCommandCodec.Encode(read);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    });

    public void Check(Configuration members) => Check("the members", ConfigurationCodec.Encode(members), bytes =>
        ConfigurationCodec.TryDecode(bytes, out var read) ? ConfigurationCodec.Encode(read) : null);

    /// <summary>Draws a message whose numbers are at the lower ends of their ranges, or just below.</summary>
    public void CheckNumbers()
    {
        var isValid = true;
        var from = new NodeId(AtLeast(1));
        var to = new NodeId(AtLeast(1));
        var term = AnyTerm();
        Message message = choose.Choose("kind", 7) switch
        {
            0 => new(from, to, term, 1, new RequestVote(AnyIndex(), AnyTerm())),
            1 => new(from, to, term, 1, new PreVote(AnyIndex(), AnyTerm())),
            2 => new(from, to, term, 1, new AppendEntries(AnyIndex(), AnyTerm(), AnyIndex(), default, AtLeast(0))),
            3 => new(from, to, term, 1, new AppendReply(false, AnyIndex(), AnyTerm(), AtLeast(0))),
            4 => new(from, to, term, 1, new SnapshotReply(new(AnyIndex(), AnyTerm()), AtLeast(0), false)),
            5 => new(from, to, term, 1, new ReadIndexReply(AnyIndex())),
            _ => new(from, to, term, 1, new InstallSnapshot(
                new(AnyIndex(), AnyTerm()), AtLeast(0), AtLeast(1), new byte[1], Configuration.Empty)),
        };
        var body = MessageCodec.Write(new FrameWriter(), message)[Frame.HeaderBytes..];
        var part = body[..choose.Choose("cut", body.Length)];
        if (MessageCodec.TryRead(body, out _, out var error) != isValid)
            throw new InvariantViolationException(Property, $"{message} gets {error ?? "no refusal"}");
        if (MessageCodec.TryRead(part, out _, out _) || MessageCodec.TryRead([.. body, .. part, 0x80], out _, out _))
            throw new InvariantViolationException(Property, $"{message} is accepted with a wrong length");

        LogIndex AnyIndex() => new(AtLeast(0));

        Term AnyTerm() => new(AtLeast(0));

        int AtLeast(int least)
        {
            var isBelow = choose.Choose("below", 8) == 0;
            isValid &= !isBelow;
            return isBelow ? least - 1 : least;
        }
    }

    /// <param name="what">Names the value.</param>
    /// <param name="intact">Its encoding.</param>
    /// <param name="encodeAgain">Decodes and encodes; null if the decoder refuses.</param>
    /// <summary>Checks any format. The function returns null if the decoder refuses the bytes.</summary>
    public void Check(string what, byte[] intact, Func<byte[], byte[]?> encodeAgain)
    {
        var damaged = Damage(intact);
        if (encodeAgain(damaged) is { } again && !again.AsSpan().SequenceEqual(damaged))
            throw new InvariantViolationException(
                Property, $"{Convert.ToHexString(damaged)} is read as {what} {Convert.ToHexString(again)}");
    }

    public byte[] Damage(byte[] bytes)
    {
        var place = choose.Choose("place", bytes.Length);
        var old = bytes[place];
        var changed = (byte)Swarm.Pick(choose, "byte", 0, old - 1, old + 1, old ^ 0x80, byte.MaxValue);
        return choose.Choose("damage", 8) switch
        {
            0 => bytes[..place],
            1 => [.. bytes, changed],
            // The same number with a needless byte.
            2 => [.. bytes[..place], (byte)(old | 0x80), 0, .. bytes[(place + 1)..]],
            _ => [.. bytes[..place], changed, .. bytes[(place + 1)..]],
        };
    }
}
