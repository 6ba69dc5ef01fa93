using System.Collections;
using Google.Protobuf;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Exit;

/// <summary>
/// What is known of an answer's memory before it is built. It is an estimate: the real size takes its place as soon as
/// the answer exists.
/// </summary>
/// <param name="Least">The call must not begin without room for this.</param>
/// <param name="Most">The call reserves this if there is room.</param>
/// <param name="IsUnknown">Whether the answer may be far larger, and is counted only when it is complete.</param>
internal readonly record struct AnswerSize(long Least, long Most, bool IsUnknown = false)
{
    /// <summary>The objects of an item in a list.</summary>
    private const int ItemBytes = 64;

    /// <summary>A shorter message has too few items to be worth counting.</summary>
    private const int CountedBytes = 1024;

    /// <summary>The most keys that an estimate looks up. It runs outside any slice.</summary>
    private const int MostLookups = 8;

    public static AnswerSize Unknown => new(MemoryAccount.SmallBytes, MemoryAccount.SmallBytes, IsUnknown: true);

    /// <summary>Estimates the result of a request from the values that its keys have at this member now.</summary>
    public static AnswerSize Of(KvRequest request, KvStateMachine machine, KvLimits limits)
    {
        var lookups = 0;
        var size = Of(request, machine, ref lookups);
        return lookups > MostLookups ? size with { Most = Math.Max(size.Most, limits.MaxScanBytes) } : size;
    }

    /// <summary>Estimates the result of a write. A follower has long values twice: its own, and the leader's.</summary>
    public static AnswerSize OfWrite(KvRequest request, KvStateMachine machine, KvLimits limits)
    {
        var size = Of(request, machine, limits);
        return size.Least <= MemoryAccount.SmallBytes ? size : new AnswerSize(2 * size.Least, size.Least + size.Most);
    }

    /// <summary>The approximate memory of a response.</summary>
    public static long MemoryOf(IMessage response)
    {
        long bytes = response.CalculateSize();
        if (bytes < CountedBytes)
            return bytes;
        foreach (var field in response.Descriptor.Fields.InDeclarationOrder())
        {
            if (field.IsRepeated)
                bytes += ItemBytes * ((ICollection)field.Accessor.GetValue(response)).Count;
        }

        return bytes;
    }

    /// <param name="request">A request, or a part of a transaction.</param>
    /// <param name="machine">The store.</param>
    /// <param name="lookups">The lookups so far. It exceeds its limit if the result may have a whole page.</param>
    private static AnswerSize Of(KvRequest request, KvStateMachine machine, ref int lookups)
    {
        if (request.Transaction is { } transaction)
        {
            var then = Of(transaction.Then, machine, ref lookups);
            var otherwise = Of(transaction.Else, machine, ref lookups);
            return then.Most >= otherwise.Most ? then : otherwise;
        }

        var returnsKeys = request.ReturnPrevious || request is { Operation: KvOperation.Scan, Range.CountOnly: false };
        if (!returnsKeys)
            return default;
        var key = request.Range is { } range ? (range.Revision == 0 ? range.Single : null) : request.Key;
        lookups += key is null ? MostLookups + 1 : 1;
        if (key is null || lookups > MostLookups)
            return default;
        var valueBytes = request.Range is { KeysOnly: true } ? 0 : machine.State.Store.Find(key)?.Length ?? 0;
        return new AnswerSize(key.Length + valueBytes, key.Length + valueBytes);
    }

    private static AnswerSize Of(IReadOnlyList<KvRequest> parts, KvStateMachine machine, ref int lookups)
    {
        var sum = 0L;
        var largest = 0L;
        for (var i = 0; i < parts.Count && lookups <= MostLookups; i++)
        {
            var part = Of(parts[i], machine, ref lookups).Most;
            sum += part;
            largest = Math.Max(largest, part);
        }

        // The result has only the first values. The call reads the rest as a long answer.
        var bytes = Math.Min(sum, largest + machine.Sizes.ResultBytes);
        return new AnswerSize(bytes, bytes);
    }
}
