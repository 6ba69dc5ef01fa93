using System.Buffers.Text;
using System.Text;

namespace RaftKv.Linearizability.Formats;

/// <summary>
/// Reads the most common lines of kv-history-1 without building values first: completed gets, puts and appends, laid
/// out as <see cref="KvHistoryWriter"/> does. <see cref="KvHistoryLine"/> reads all others, and finds all mistakes.
/// </summary>
internal sealed class PlainLine
{
    // Reads return recent values. A table of all values would take longer than parsing them.
    private readonly (int Hash, string? Text)[] _recent = new (int, string?)[1 << 13];

    public bool TryParse(ReadOnlySpan<byte> line, out Operation<KvInput, KvOutput> operation)
    {
        operation = default;
        if (!Skip(ref line, "{\"c\":"u8) || !Number(ref line, out var client) || client > int.MaxValue)
            return false;
        var isGet = Skip(ref line, ",\"f\":\"get\",\"k\":"u8);
        var isPut = !isGet && Skip(ref line, ",\"f\":\"put\",\"k\":"u8);
        string? value = null;
        if (!(isGet || isPut || Skip(ref line, ",\"f\":\"append\",\"k\":"u8))
            || Text(ref line) is not { } key
            || !Skip(ref line, isGet ? ",\"o\":"u8 : ",\"v\":"u8)
            || !((isGet && Skip(ref line, "null"u8)) || (value = Text(ref line)) is not null)
            || !Skip(ref line, ",\"t\":["u8) || !Number(ref line, out var call)
            || !Skip(ref line, ","u8) || !Number(ref line, out var @return)
            || !line.SequenceEqual("]}"u8) || @return < call || @return == long.MaxValue)
            return false;
        var input = isGet ? KvInput.Get(key) : isPut ? KvInput.Put(key, value!) : KvInput.Append(key, value!);
        operation = new((int)client, input, isGet ? KvOutput.Read(value) : KvOutput.Done, call, @return);
        return true;
    }

    private static bool Skip(ref ReadOnlySpan<byte> line, ReadOnlySpan<byte> expected)
    {
        var isThere = line.StartsWith(expected);
        line = isThere ? line[expected.Length..] : line;
        return isThere;
    }

    private static bool Number(ref ReadOnlySpan<byte> line, out long number)
    {
        if (!Utf8Parser.TryParse(line, out number, out var length) || line[0] < '0' || (line[0] == '0' && length > 1))
            return false;
        line = line[length..];
        return true;
    }

    /// <summary>Reads a string without escapes.</summary>
    private string? Text(ref ReadOnlySpan<byte> line)
    {
        if (!Skip(ref line, "\""u8)
            || line.IndexOfAny((byte)'"', (byte)'\\') is not (>= 0 and var end)
            || line[end] != '"')
            return null;
        var bytes = line[..end];
        line = line[(end + 1)..];
        var hash = new HashCode();
        hash.AddBytes(bytes);
        var code = hash.ToHashCode();
        ref var recent = ref _recent[code & (_recent.Length - 1)];
        if (recent.Hash != code || recent.Text is null || !Ascii.Equals(bytes, recent.Text))
            recent = (code, Encoding.UTF8.GetString(bytes));
        return recent.Text;
    }
}
