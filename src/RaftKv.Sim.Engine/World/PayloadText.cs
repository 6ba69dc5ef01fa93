using System.Text;

namespace RaftKv.Sim.World;

/// <summary>Describes what hosts send to each other: the first line of a text, or nothing.</summary>
internal static class PayloadText
{
    private const int MaxLength = 60;

    public static string Of(ReadOnlySpan<byte> bytes)
    {
        var end = bytes.IndexOfAny((byte)'\r', (byte)'\n');
        var line = end < 0 ? bytes : bytes[..end];
        line = line[..Math.Min(line.Length, MaxLength)];
        return line.Length > 0 && !line.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? Encoding.ASCII.GetString(line)
            : "";
    }
}
