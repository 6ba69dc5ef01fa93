using System.Buffers.Binary;

namespace RaftKv.KeyValue;

/// <summary>An alarm, as in etcd. While it is raised, the store refuses some writes.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Member">The id under which etcd's clients know the member that it concerns.</param>
internal readonly record struct KvAlarm(KvAlarmKind Kind, ulong Member)
{
    private const int ValueBytes = 2 + sizeof(ulong);

    /// <summary>etcd's name of the kind.</summary>
    public string Name => Kind == KvAlarmKind.NoSpace ? "NOSPACE" : "CORRUPT";

    /// <summary>Why the store refuses a write because of this alarm.</summary>
    public KvRefusal Refusal => new(Kind == KvAlarmKind.NoSpace ? KvReason.NoSpace : KvReason.Corrupt);

    /// <summary>Reads the value of a request; <see langword="null"/> if it is invalid.</summary>
    public static (KvAlarm Alarm, bool IsRaised)? Read(ReadOnlySpan<byte> value) =>
        value is [0 or 1, (byte)KvAlarmKind.NoSpace or (byte)KvAlarmKind.Corrupt, ..] && value.Length == ValueBytes
            ? (new KvAlarm((KvAlarmKind)value[1], BinaryPrimitives.ReadUInt64LittleEndian(value[2..])), value[0] == 1)
            : null;

    /// <summary>Creates the request that raises or disarms this alarm.</summary>
    public KvRequest ToRequest(bool isRaised)
    {
        var value = new byte[ValueBytes];
        (value[0], value[1]) = ((byte)(isRaised ? 1 : 0), (byte)Kind);
        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(2), Member);
        return new KvRequest(KvOperation.Alarm, KvKey.Empty, value);
    }
}

/// <summary>The kinds of alarms. Logs and snapshots contain these numbers, which are etcd's.</summary>
internal enum KvAlarmKind : byte
{
    /// <summary>The store refuses requests that contain a write of a value, or grant a lease.</summary>
    NoSpace = 1,

    /// <summary>The store refuses deletions and compactions, too.</summary>
    Corrupt = 2,
}
