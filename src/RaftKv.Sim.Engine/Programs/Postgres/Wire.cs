using System.Buffers.Binary;
using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Messages of PostgreSQL's protocol: a letter for the type, a length that includes itself, and a body. Texts are read
/// as Latin-1, which keeps the bytes of any encoding.
/// </summary>
internal static class Wire
{
    /// <summary>The length of the type and the length.</summary>
    public const int Header = 5;

    public static byte[] Message(char type, ReadOnlySpan<byte> body) =>
        [(byte)type, .. Number(body.Length + sizeof(int)), .. body];

    public static byte[] Message(char type, string body) => Message(type, Encoding.Latin1.GetBytes(body));

    public static byte[] Query(string sql) => Message('Q', $"{sql}\0");

    /// <summary>Returns the first message of a connection, which has no type.</summary>
    public static byte[] Startup(int version, IEnumerable<KeyValuePair<string, string>> parameters)
    {
        var text = string.Concat(parameters.Select(each => $"{each.Key}\0{each.Value}\0")) + "\0";
        return Message(' ', [.. Number(version), .. Encoding.Latin1.GetBytes(text)])[1..];
    }

    public static byte[] Error(string severity, string code, string text) =>
        Message('E', $"S{severity}\0V{severity}\0C{code}\0M{text}\0\0");

    /// <summary>Returns a field of an error or a notice; null if the message has none, or is something else.</summary>
    public static string? Field(byte[] message, char name) => (char)message[0] is 'E' or 'N'
        ? Array.Find(Text(message.AsSpan(Header)).Split('\0'), field => field.StartsWith(name))?[1..]
        : null;

    /// <summary>Returns the values of an answer with one column.</summary>
    public static IEnumerable<string> FirstColumn(IEnumerable<byte[]> answer)
    {
        const int FirstValue = Header + sizeof(short) + sizeof(int);
        return answer.Where(message => message[0] == 'D').Select(row => Text(row.AsSpan(FirstValue)));
    }

    public static byte[] Number(int value)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);
        return bytes;
    }

    public static int NumberAt(ReadOnlySpan<byte> bytes, int offset) =>
        BinaryPrimitives.ReadInt32BigEndian(bytes[offset..]);

    public static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);
}
