using System.Buffers.Binary;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace RaftKv.Consensus;

/// <summary>
/// Encodes configurations, little endian, in the same way for log entries, snapshots and messages: format (1 byte, 2),
/// highest id ever used (4), number of members (2), fingerprint of the first configuration (8), and for each member its
/// id (4), role (1), length of its address (2) and address (UTF-8). If a member has a note, the format is 3, and
/// each address is followed by the length of the note (2) and the note (UTF-8).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ConfigurationCodec
{
    /// <summary>The length of the longest encoding.</summary>
    public const int MaxBytes = HeaderBytes + (Configuration.MaxMembers * (MemberBytes + Member.MaxAddressBytes));

    private const int HeaderBytes = 15;
    private const int MemberBytes = 7;
    private const int WithNotes = 3;
    private static readonly FormatVersions _versions = new(2, WithNotes);

    /// <summary>Encodes a configuration. Equal configurations have equal bytes.</summary>
    public static byte[] Encode(Configuration configuration)
    {
        var members = configuration.Members;
        var (bytes, hasNotes) = (new byte[LengthOf(configuration)], configuration.HasNotes);
        var rest = bytes.AsSpan(HeaderBytes);
        bytes[0] = (byte)(hasNotes ? WithNotes : _versions.Oldest);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1), configuration.HighestId.Value);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(5), (ushort)members.Count);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(7), configuration.Founding);
        foreach (var member in members)
        {
            BinaryPrimitives.WriteInt32LittleEndian(rest, member.Id.Value);
            rest[4] = (byte)member.Role;
            var length = StrictUtf8.Encoding.GetBytes(member.Address, rest[MemberBytes..]);
            BinaryPrimitives.WriteUInt16LittleEndian(rest[5..], (ushort)length);
            rest = rest[(MemberBytes + length)..];
            if (!hasNotes)
                continue;
            length = StrictUtf8.Encoding.GetBytes(member.Note ?? "", rest[sizeof(ushort)..]);
            BinaryPrimitives.WriteUInt16LittleEndian(rest, (ushort)length);
            rest = rest[(sizeof(ushort) + length)..];
        }

        return bytes;
    }

    /// <summary>The length of the encoding. Notes can make it longer than <see cref="MaxBytes"/> allows.</summary>
    internal static int LengthOf(Configuration configuration) =>
        HeaderBytes + (configuration.Members.Count * (MemberBytes + (configuration.HasNotes ? sizeof(ushort) : 0)))
        + configuration.Members.Sum(member => StrictUtf8.Encoding.GetByteCount(member.Address + member.Note));

    /// <summary>Decodes the output of <see cref="Encode"/>. Rejects everything else.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out Configuration? configuration)
    {
        configuration = null;
        if (bytes.Length is < HeaderBytes or > MaxBytes || _versions.Problem(bytes[0]) is not null)
            return false;
        var highestId = new NodeId(BinaryPrimitives.ReadInt32LittleEndian(bytes[1..]));
        var founding = BinaryPrimitives.ReadUInt64LittleEndian(bytes[7..]);
        var count = BinaryPrimitives.ReadUInt16LittleEndian(bytes[5..]);
        if (count > Configuration.MaxMembers || count > (bytes.Length - HeaderBytes) / MemberBytes)
            return false;
        var members = new Member[count];
        var rest = bytes[HeaderBytes..];
        var last = NodeId.None;
        for (var i = 0; i < members.Length; i++)
        {
            if (rest.Length < MemberBytes)
                return false;
            var id = new NodeId(BinaryPrimitives.ReadInt32LittleEndian(rest));
            var role = (MemberRole)rest[4];
            var length = BinaryPrimitives.ReadUInt16LittleEndian(rest[5..]);
            if (id <= last || role is < MemberRole.Voter or > MemberRole.DemotedVoter
                || rest.Length < MemberBytes + length || length > Member.MaxAddressBytes)
                return false;
            if (!TryReadText(rest.Slice(MemberBytes, length), out var address))
                return false;
            rest = rest[(MemberBytes + length)..];
            var note = "";
            if (bytes[0] == WithNotes && !TryReadNote(ref rest, out note))
                return false;
            members[i] = new Member(id, address, role) { Note = note.Length > 0 ? note : null };
            last = id;
        }

        if (!rest.IsEmpty || highestId < last || (bytes[0] == WithNotes && members.All(each => each.Note is null)))
            return false;
        configuration = new Configuration(members, highestId, founding);
        return true;
    }

    /// <summary>Why <see cref="TryDecode"/> has failed, and what to do.</summary>
    public static string Problem(ReadOnlySpan<byte> bytes) =>
        (bytes.IsEmpty ? null : _versions.Problem(bytes[0])) ?? "it is malformed";

    private static bool TryReadNote(ref ReadOnlySpan<byte> rest, out string note)
    {
        note = "";
        if (!BinaryPrimitives.TryReadUInt16LittleEndian(rest, out var length) || rest.Length < sizeof(ushort) + length)
            return false;
        var text = rest.Slice(sizeof(ushort), length);
        rest = rest[(sizeof(ushort) + length)..];
        return TryReadText(text, out note);
    }

    private static bool TryReadText(ReadOnlySpan<byte> bytes, out string text)
    {
        try
        {
            text = StrictUtf8.Encoding.GetString(bytes);
            return true;
        }
        catch (DecoderFallbackException)
        {
            text = "";
            return false;
        }
    }
}
