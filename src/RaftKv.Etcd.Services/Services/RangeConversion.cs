using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>Converts ranges and keys.</summary>
internal static class RangeConversion
{
    /// <summary>Converts a range. Its end is empty for one key, and a zero byte for "no end".</summary>
    /// <remarks>No range contains the cluster's own keys.</remarks>
    public static KvScan ToScan(ByteString key, ByteString end)
    {
        var first = new KvKey(key.Span);
        var range = end.Span switch
        {
            [] => KvScan.Of(first),
            [0] => new KvScan { From = first },
            var last => new KvScan { From = first, To = new KvKey(last) },
        };
        return range.WithoutInternalKeys();
    }

    public static KvScan ToScan(RangeRequest request) => ToScan(request.Key, request.RangeEnd) with
    {
        Revision = Math.Max(request.Revision, 0),
        CountOnly = request.CountOnly,
        KeysOnly = !RangeSelection.NeedsValues(request),
        Limit = RangeSelection.KeysToRead(request),
    };

    /// <summary>Whether a range ends at its first key or before it.</summary>
    public static bool IsBackwards(ByteString key, ByteString end) =>
        end.Span is not ([] or [0]) && end.Span.SequenceCompareTo(key.Span) <= 0;

    /// <summary>Checks a request before it is executed.</summary>
    /// <exception cref="EtcdException">The request is invalid.</exception>
    public static void Check(RangeRequest request)
    {
        if (request.Key.IsEmpty)
            throw Failures.EmptyKey();
        if (!Enum.IsDefined(request.SortOrder) || !Enum.IsDefined(request.SortTarget))
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "invalid sort option");
    }

    /// <exception cref="EtcdException">The key is reserved.</exception>
    public static KvKey ToKey(ByteString bytes) => bytes.Span.StartsWith(KvKey.InternalPrefix)
        ? throw EtcdException.Of(GrpcStatus.InvalidArgument, @"keys that begin with '\0raftkv/' are reserved")
        : new KvKey(bytes.Span);

    public static Protocol.KeyValue ToKeyValue(in KvItem item) => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(item.Key.Bytes),
        Value = UnsafeByteOperations.UnsafeWrap(item.Value),
        CreateRevision = item.CreateRevision,
        ModRevision = item.ModRevision,
        Version = item.Version,
        Lease = item.Lease,
    };

    /// <summary>Converts what was read: filters, sorts, then applies the limit.</summary>
    public static RangeResponse ToResponse(RangeRequest request, KvPage page, ResponseHeader header)
    {
        var selection = new RangeSelection(request);
        selection.Add(page.Items);
        var (keys, more) = selection.Finish();
        return new RangeResponse { Header = header, Count = page.Count, More = more, Kvs = { keys } };
    }
}
