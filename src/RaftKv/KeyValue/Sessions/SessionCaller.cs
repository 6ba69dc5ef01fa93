using System.Buffers.Binary;
using System.IO.Hashing;
using System.Security.Cryptography;
using System.Text;

namespace RaftKv.KeyValue;

/// <summary>The sender of a session's command, as the leader has identified it at its port.</summary>
/// <param name="User">Stands for the name in the caller's certificate. Never 0, which means "no owner".</param>
/// <param name="Request">A hash that tells a retry from another request with its number; 0 for members.</param>
/// <param name="MayReadAll">Whether the caller may see results of which nobody knows whose they are.</param>
internal sealed record SessionCaller(ulong User, ulong Request, bool MayReadAll)
{
    /// <summary>Any member, and everybody on a network without TLS.</summary>
    public static SessionCaller Member { get; } = new(User: 1, Request: 0, MayReadAll: true);

    /// <summary>The <see cref="User"/>; 0 for a <see cref="Member"/>, whose commands may also have no caller.</summary>
    public ulong NamedUser => User == Member.User ? 0 : User;

    /// <summary>A client with a name, or without one, and its encoded request.</summary>
    public static SessionCaller Of(string? name, ReadOnlySpan<byte> request, bool mayReadAll)
    {
        // Nobody must be able to find a second name with the same number.
        var user = BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(name ?? "")));
        return new SessionCaller(Math.Max(user, Member.User + 1), XxHash3.HashToUInt64(request) | 1, mayReadAll);
    }

    public static SessionCaller Read(ref SpanReader reader)
    {
        var user = reader.Varint("user");
        if (user == 0)
            throw reader.Malformed("user", "is 0");
        return new SessionCaller(user, reader.Varint("hash of the request"), reader.Flag("whether it may read all"));
    }

    public void Write(ref SpanWriter writer)
    {
        writer.Varint(User);
        writer.Varint(Request);
        writer.Flag(MayReadAll);
    }
}
