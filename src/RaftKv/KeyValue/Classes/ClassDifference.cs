using System.Globalization;
using System.IO.Hashing;
using System.Text;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>The first sign that a server's instance of a class is not the one whose results the log has.</summary>
/// <param name="Leader">The leader whose hash was another one; none if the sign is of another kind.</param>
/// <param name="Location">The result or the field. Without a leader, it is the rest of a sentence.</param>
/// <param name="FirstCall">The first command whose caller may have got another result; 0: none has.</param>
internal sealed record ClassDifference(NodeId Leader, string Location, long FirstCall)
{
    /// <summary>The server agrees with the hashes in the log, but no other voter does.</summary>
    public static ClassDifference Outvoted { get; } =
        new(NodeId.None, "has other results or fields than all other voters", FirstCall: 0);

    /// <summary>It is equal on servers that have left the log in the same way; 0: unknown.</summary>
    public ulong Fingerprint { get; private init; }

    public static ClassDifference Found(NodeId leader, string location, long firstCall, ulong ownHash) =>
        new(leader, location, firstCall)
        {
            Fingerprint = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(location), (long)ownHash),
        };

    /// <summary>Reads what <see cref="AddTo"/> has written.</summary>
    public static (string Name, ClassDifference? Difference) Split(string stored) =>
        stored.Split('\n', 4) is [var name, var leader, var first, var location]
        && int.TryParse(leader, CultureInfo.InvariantCulture, out var id)
        && long.TryParse(first, CultureInfo.InvariantCulture, out var call)
            ? (name, new ClassDifference(new NodeId(id), location, call))
            : (stored, null);

    /// <summary>
    /// Adds this to the name of the class in a snapshot, so that neither a restart nor a transfer forgets it.
    /// </summary>
    public string AddTo(string name) =>
        string.Create(CultureInfo.InvariantCulture, $"{name}\n{Leader.Value}\n{FirstCall}\n{Location}");
}
