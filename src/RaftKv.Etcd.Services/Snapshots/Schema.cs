using System.Buffers.Binary;
using Google.Protobuf;

namespace RaftKv.Etcd.Snapshots;

/// <summary>The names and the keys in etcd's database. Numbers in keys are big endian, so that they sort.</summary>
internal static class Schema
{
    public const string Auth = "auth";
    public const string Roles = "authRoles";
    public const string Users = "authUsers";
    public const string Keys = "key";
    public const string Leases = "lease";
    public const string Meta = "meta";

    public const string AuthEnabled = "authEnabled";
    public const string AuthRevision = "authRevision";
    public const string FinishedCompaction = "finishedCompactRev";
    public const string ScheduledCompaction = "scheduledCompactRev";
    public const string StorageVersion = "storageVersion";

    /// <summary>Far more than a store can reach, with room for a bump.</summary>
    public const long HighestRevision = long.MaxValue / 2;

    private const int RevisionBytes = 17;

    /// <summary>All buckets, in order. Those without a constant describe the old cluster, and not its data.</summary>
    public static IReadOnlyList<string> Buckets { get; } =
        ["alarm", Auth, Roles, Users, "cluster", Keys, Leases, "members", "members_removed", Meta];

    /// <summary>Encodes a revision, '_' and the number of a change within the revision. A deletion adds 't'.</summary>
    public static byte[] EncodeRevision(long revision, long change = 0, bool isDelete = false)
    {
        var key = new byte[isDelete ? RevisionBytes + 1 : RevisionBytes];
        BinaryPrimitives.WriteInt64BigEndian(key, revision);
        key[sizeof(long)] = (byte)'_';
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(sizeof(long) + 1), change);
        if (isDelete)
            key[^1] = (byte)'t';
        return key;
    }

    /// <exception cref="InvalidDataException">The bytes are no revision.</exception>
    public static (long Revision, bool IsDelete) DecodeRevision(ReadOnlySpan<byte> key) =>
        key.Length >= RevisionBytes && key[sizeof(long)] == '_' && key[RevisionBytes..] is [] or [(byte)'t']
        && BinaryPrimitives.ReadInt64BigEndian(key) is >= 0 and <= HighestRevision and var revision
            ? (revision, key.Length > RevisionBytes)
            : throw BoltReader.Damaged("a revision is malformed");

    public static byte[] Encode(long number)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    /// <exception cref="InvalidDataException">The value is no such message.</exception>
    public static T Parse<T>(MessageParser<T> parser, ReadOnlyMemory<byte> value, string bucket)
        where T : IMessage<T>
    {
        try
        {
            return parser.WithDiscardUnknownFields(true).ParseFrom(value.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            throw BoltReader.Damaged($"a value in the bucket '{bucket}' is malformed");
        }
    }
}
