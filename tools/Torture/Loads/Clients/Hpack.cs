using System.Text;

namespace RaftKv.Torture.Loads;

/// <summary>The literal headers of HTTP/2 (RFC 7541), without a table and without Huffman's code.</summary>
internal static class Hpack
{
    /// <summary>A length from here on continues in further bytes, with seven bits in each.</summary>
    private const int LongLength = 127;
    private const int Continues = 128;

    /// <summary>The name <c>grpc-status</c> in Huffman's code, as etcd sends it. Its value stays plain.</summary>
    private static ReadOnlySpan<byte> CodedStatus => [0x88, 0x9a, 0xca, 0xc8, 0xb2, 0x12, 0x34, 0xda, 0x8f];

    public static byte[] Encode(IEnumerable<(string Name, string Value)> headers)
    {
        List<byte> block = [];
        foreach (var (name, value) in headers)
            block.AddRange([0, .. Encode(name), .. Encode(value)]);
        return [.. block];
    }

    /// <summary>The value of a header; <see langword="null"/> if the block has none.</summary>
    public static string? Find(ReadOnlySpan<byte> block, string name) => Find(block, Encode(name));

    /// <summary>The status of a call; <see langword="null"/> if the block has none.</summary>
    public static string? FindStatus(ReadOnlySpan<byte> block) =>
        Find(block, "grpc-status") ?? Find(block, CodedStatus);

    private static string? Find(ReadOnlySpan<byte> block, ReadOnlySpan<byte> encodedName)
    {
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
