using System.Buffers.Binary;
using System.Text;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Frames of HTTP/2, for a client that does what no library would.</summary>
internal static class Http2Frames
{
    public const byte EndOfStream = 1;
    public const byte EndOfHeaders = 4;

    public static byte[] Preface => [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8];

    public static byte[] StreamWindow(int bytes) =>
        Frame(type: 4, flags: 0, stream: 0, [0, 4, .. BigEndian(bytes)]);

    /// <summary>The headers of a gRPC call.</summary>
    public static byte[] Begin(int stream, string path)
    {
        byte[] headers =
        [
            .. Header(":method", "POST"), .. Header(":scheme", "http"), .. Header(":path", path),
            .. Header(":authority", "node"), .. Header("content-type", "application/grpc"),
        ];
        return Frame(type: 1, EndOfHeaders, stream, headers);
    }

    public static byte[] Header(string name, string value) =>
        [0, (byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

    public static byte[] Frame(byte type, byte flags, int stream, byte[] body) =>
        [.. BigEndian(body.Length)[1..], type, flags, .. BigEndian(stream), .. body];

    public static byte[] BigEndian(int number)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }

    /// <summary>Reads frames until one has one of some types, and returns its type.</summary>
    public static async Task<byte> ReadUntilAsync(Stream connection, params byte[] types)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var header = new byte[9];
        do
        {
            await connection.ReadExactlyAsync(header, deadline.Token);
            var payload = new byte[BinaryPrimitives.ReadInt32BigEndian(header) >> 8];
            await connection.ReadExactlyAsync(payload, deadline.Token);
        }
        while (!types.Contains(header[3]));
        return header[3];
    }
}
