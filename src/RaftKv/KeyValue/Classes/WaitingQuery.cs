using System.IO.Hashing;

namespace RaftKv.KeyValue;

/// <summary>
/// A query that the server holds while its result is the one that the client has. Its <see cref="KvRequest.Time"/> is
/// the longest wait, and its <see cref="KvRequest.Revision"/> a hash of that result.
/// </summary>
internal static class WaitingQuery
{
    public static KvRequest Of(KvRequest query, KvResult? known, TimeSpan wait) =>
        query with { Revision = known is { } result ? HashOf(result) : 0, Time = wait };

    /// <summary>A positive hash of what the method has returned or thrown.</summary>
    public static long HashOf(in KvResult result) =>
        (long)(XxHash3.HashToUInt64(result.Value.GetValueOrDefault().Span, result.Succeeded ? 1 : 0) >> 2) + 1;
}
