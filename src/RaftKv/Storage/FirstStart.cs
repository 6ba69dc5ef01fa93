using System.IO.Hashing;
using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// Whether a node may start with an empty data directory. If it has lost its data, it must not start as if it had never
/// voted. So a node founds or joins a cluster only if it is told to.
/// </summary>
public sealed record FirstStart
{
    private FirstStart()
    {
    }

    /// <summary>An empty directory is an error, because this node has run before.</summary>
    public static FirstStart Refused { get; } = new();

    /// <summary>
    /// The node is new and waits until the cluster adds it. Until then it neither votes nor starts an election.
    /// </summary>
    public static FirstStart Joins { get; } = new() { IsAllowed = true };

    /// <summary>Whether the directory may be empty.</summary>
    public bool IsAllowed { get; private init; }

    /// <summary>The first configuration, if this node founds a cluster.</summary>
    public Configuration? Configuration { get; private init; }

    /// <summary>
    /// The node founds a cluster together with the other members. All of them must get the same configuration. It
    /// becomes the log's first entry, of term 0, and gets a fingerprint if it has none. Pass it at the first start
    /// only: a member that has lost its directory would vote again, and acknowledged writes could be lost.
    /// </summary>
    public static FirstStart Founds(Configuration configuration)
    {
        var fingerprint = configuration.Founding != 0
            ? configuration.Founding
            : XxHash3.HashToUInt64(ConfigurationCodec.Encode(configuration));
        return new()
        {
            IsAllowed = true,
            Configuration = new Configuration(configuration.Members, configuration.HighestId, fingerprint),
        };
    }
}
