using System.Text;

namespace RaftKv.Torture.Loads;

/// <summary>The literal headers of HTTP/2 (RFC 7541), without a table and without Huffman's code.</summary>
internal static class Hpack
{
    /// <summary>A length from here on continues in further bytes, with seven bits in each.</summary>
    private const int LongLength = 127;
    private const int Continues = 128;

    public static byte[] Encode(IEnumerable<(string Name, string Value)> headers)
    {
        List<byte> block = [];
        foreach (var (name, value) in headers)
            block.AddRange([0, .. Encode(name), .. Encode(value)]);
        return [.. block];
    }

    /// <summary>The value of a header; <see langword="null"/> if the block has none.</summary>
    public static string? Find(ReadOnlySpan<byte> block, string name)
    {
        var encodedName = Encode(name);
        var at = block.IndexOf(encodedName);
        if (at < 0)
            return null;
        at += encodedName.Length;
        int length = block[at++];
        var continues = length == LongLength;
        for (var shift = 0; continues; shift += 7)
        {
            continues = block[at] >= Continues;
            length += (block[at++] % Continues) << shift;
        }

        return Encoding.ASCII.GetString(block.Slice(at, length));
    }

    private static byte[] Encode(string text)
    {
        List<byte> length = [(byte)Math.Min(text.Length, LongLength)];
        var rest = text.Length - LongLength;
        for (; rest >= Continues; rest /= Continues)
            length.Add((byte)(Continues + (rest % Continues)));
        if (rest >= 0)
            length.Add((byte)rest);
        return [.. length, .. Encoding.ASCII.GetBytes(text)];
    }
}
