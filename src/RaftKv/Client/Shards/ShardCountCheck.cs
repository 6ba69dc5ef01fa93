using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Client;

/// <summary>
/// Reads the map on each new connection to a store of another or an unknown identity. Every shard accepts every key, so
/// a store that was made again with another number of shards would keep keys where nobody finds them.
/// </summary>
/// <param name="store">The group that answers with the map.</param>
/// <param name="shards">The number of shards for which the calls of these connections are routed.</param>
/// <param name="replaced">Gets the map of a store with another number; <see langword="null"/>: it has none.</param>
internal sealed class ShardCountCheck(GroupId store, int shards, Action<ShardMap?> replaced) : IServerCheck
{
    private readonly byte[] _question = WriteQuestion(store);
    private (ulong Founding, ulong Incarnation) _confirmed;

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Question => _question;

    /// <inheritdoc/>
    /// <remarks>Two foundings may have one fingerprint, and have no incarnation until they have a leader.</remarks>
    public bool IsNeededFor(ulong founding, ulong incarnation) =>
        incarnation == 0 || (founding, incarnation) != _confirmed;

    /// <inheritdoc/>
    public string? WhyUnfit(in Frame answer, ulong founding, ulong incarnation)
    {
        if (answer.Kind != FrameKind.Response || !ReplyCodec.TryRead(answer.Body, out var reply, out _)
            || reply.Status is not (KvStatus.Ok or KvStatus.Rejected))
            return "it does not know the map of the shards yet";
        var map = ShardMap.InRefusal(reply.Result.Refusal, reply.Result.Value);
        if (map?.Shards.Count != shards)
        {
            replaced(map);
            return $"its store has {map?.Shards.Count ?? 0} shards instead of {shards}";
        }

        if (incarnation != 0)
            _confirmed = (founding, incarnation);
        return null;
    }

    /// <summary>The read is linearizable, so that an empty node cannot pass for a store without shards.</summary>
    private static byte[] WriteQuestion(GroupId store)
    {
        var first = new RequestId(1);
        var get = new KvCommand(KvRequest.Get(ShardMap.Key), default, first, first)
        {
            Consistency = ReadConsistency.ReadIndex,
        };
        var frames = new FrameWriter();
        return CommandCodec.TryWrite(frames, IServerCheck.Correlation, get, out var frame, out var problem, store)
            ? frame.ToArray()
            : throw new InvalidOperationException(problem);
    }
}
