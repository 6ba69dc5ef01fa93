using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Damages encoded values behind their checksums, as a faulty sender does. A decoder must refuse them, unless they are
/// exactly the encoding of another value.
/// </summary>
internal sealed class DamagedEncodings(IDecisions choose)
{
    private const string Property = "a wrong message is refused";

    public void Check(KvCommand command)
    {
        var damaged = Damage(KvCommandCodec.Encode(command));
        if (EncodeAgain(damaged) is { } again && !again.AsSpan().SequenceEqual(damaged))
            throw new InvariantViolationException(
                Property, $"{Convert.ToHexString(damaged)} is read as the command {Convert.ToHexString(again)}");
    }

    /// <returns>Null if the decoder refuses the bytes.</returns>
    private static byte[]? EncodeAgain(byte[] bytes)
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
    }

    private byte[] Damage(byte[] bytes)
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
