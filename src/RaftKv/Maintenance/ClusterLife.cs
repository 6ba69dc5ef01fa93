using System.Buffers.Binary;
using System.IO.Hashing;
using RaftKv.Consensus;

namespace RaftKv.Maintenance;

/// <summary>The identity of a cluster. Its name is none, because many clusters may have it.</summary>
/// <param name="Founding">See <see cref="Configuration.Founding"/>; 0 if it is unknown.</param>
/// <param name="Incarnation">The id of the incarnation; 0 if it is unknown, or if the cluster has none.</param>
internal sealed record ClusterLife(ulong Founding, ulong Incarnation)
{
    /// <summary>The value for <see cref="Storage.SnapshotHeader.Origin"/>.</summary>
    public uint Origin
    {
        get
        {
            // A recovered cluster may have no incarnation. It needs none, because its fingerprint is random.
            if (Incarnation == 0 && !new Configuration([], founding: Founding).IsRestored)
                return 0;
            Span<byte> both = stackalloc byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(both, Founding);
            BinaryPrimitives.WriteUInt64LittleEndian(both[sizeof(ulong)..], Incarnation);
            return Math.Max(1, XxHash32.HashToUInt32(both));
        }
    }

    /// <summary>Whether a server certainly belongs to another cluster, or to another life of this one.</summary>
    public bool IsForeign(ServerStatus server) => !MayBe(server.Configuration.Founding, server.Incarnation);

    /// <summary>Whether nothing proves that these ids are those of another cluster.</summary>
    public bool MayBe(ulong founding, ulong incarnation) =>
        !Differ(Founding, founding) && !Differ(Incarnation, incarnation);

    /// <summary>Whether these ids are those of this cluster: one is known to be equal, and none to differ.</summary>
    public bool Confirms(ulong founding, ulong incarnation) =>
        MayBe(founding, incarnation) && (AreEqual(Founding, founding) || AreEqual(Incarnation, incarnation));

    private static bool AreEqual(ulong one, ulong other) => one != 0 && one == other;

    private static bool Differ(ulong one, ulong other) => one != 0 && other != 0 && one != other;
}
