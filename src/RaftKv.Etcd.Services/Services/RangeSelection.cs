using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using SortOrder = RaftKv.Etcd.Protocol.RangeRequest.Types.SortOrder;
using SortTarget = RaftKv.Etcd.Protocol.RangeRequest.Types.SortTarget;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Filters, sorts and limits a range while it is read. With a limit, it keeps only keys that can still be in the
/// response.
/// </summary>
/// <param name="request">The range.</param>
/// <param name="keepsMessages">Whether the caller keeps all keys as messages, instead of sending one by one.</param>
internal sealed class RangeSelection(RangeRequest request, bool keepsMessages = false)
{
    // The objects of a key as an item or as a message, and the array of a value.
    private const int ItemBytes = 108;
    private const int MessageBytes = 188;
    private const int ArrayBytes = 28;

    private readonly int _limit = LimitOf(request);
    private readonly SelectedItems _items = new(Order(request) == SortOrder.None ? null : ComparisonOf(request));

    /// <summary>The approximate memory of the selected keys.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of keys that wait for <see cref="SortNext"/>.</summary>
    public int Unsorted => _items.Unsorted;

    /// <summary>Whether later keys cannot change the response.</summary>
    public bool IsComplete => _items.Count > _limit && Unsorted == 0;

    /// <summary>
    /// How many keys are needed to answer; 0: all of the range. One more than the limit tells whether there are more.
    /// As in etcd, a target without an order sorts only what the limit has left.
    /// </summary>
    public static int KeysToRead(RangeRequest request) =>
        request.Limit <= 0 || HasFilter(request)
        || (request.SortOrder != SortOrder.None && Order(request) != SortOrder.None)
            ? 0
            : LimitOf(request) + 1;

    /// <summary>Whether a request is a linearizable read of one key with its present value.</summary>
    public static bool IsPlainGet(RangeRequest request) => !HasFilter(request)
        && request is { RangeEnd.IsEmpty: true, Revision: 0, Serializable: false, KeysOnly: false, CountOnly: false };

    public static bool NeedsValues(RangeRequest request) => !request.KeysOnly || request.SortTarget == SortTarget.Value;

    /// <summary>The approximate memory of a key in a response.</summary>
    public static long BytesOf(KvItem item, bool isMessage) => (isMessage ? MessageBytes : ItemBytes) + item.Key.Length
        + (item.Value.IsEmpty ? 0 : ArrayBytes + item.Value.Length);

    /// <summary>Adds the next keys of the range.</summary>
    public void Add(IReadOnlyList<KvItem> items)
    {
        var needsValues = NeedsValues(request);
        foreach (var item in items)
        {
            if (!IsWithin(item.ModRevision, request.MinModRevision, request.MaxModRevision)
                || !IsWithin(item.CreateRevision, request.MinCreateRevision, request.MaxCreateRevision))
                continue;
            var kept = needsValues ? item : item with { Value = default };
            Bytes += BytesOf(kept);
            // One key more than the limit tells that there are more.
            if (Unsorted > _limit)
                Bytes -= BytesOf(_items.Exchange(kept));
            else
                _items.Add(kept);
        }
    }

    /// <summary>Sorts one key, after all were added.</summary>
    public void SortNext() => _items.SortNext();

    /// <summary>Ends the selection.</summary>
    /// <returns>The keys of the response, converted on each enumeration, and whether the limit left some out.</returns>
    public (IEnumerable<Protocol.KeyValue> Keys, bool More) Finish()
    {
        while (Unsorted > 0)
            SortNext();
        var keys = Enumerable.Range(0, Math.Min(_items.Count, _limit))
            .Select(i => _items[i])
            .Select(item => RangeConversion.ToKeyValue(request.KeysOnly ? item with { Value = default } : item));
        return (keys, _items.Count > _limit);
    }

    private static int LimitOf(RangeRequest request) =>
        request.Limit is > 0 and < int.MaxValue ? (int)request.Limit : int.MaxValue - 1;

    private long BytesOf(KvItem item) => BytesOf(item, keepsMessages);

    /// <summary>The order that must be made here: the store returns keys in ascending order.</summary>
    private static SortOrder Order(RangeRequest request) => request switch
    {
        { SortTarget: SortTarget.Key, SortOrder: SortOrder.Ascend } => SortOrder.None,
        { SortTarget: not SortTarget.Key, SortOrder: SortOrder.None } => SortOrder.Ascend,
        _ => request.SortOrder,
    };

    public static bool HasFilter(RangeRequest request) =>
        (request.MinModRevision | request.MaxModRevision | request.MinCreateRevision | request.MaxCreateRevision) != 0;

    private static bool IsWithin(long revision, long min, long max) => revision >= min && (max == 0 || revision <= max);

    /// <summary>The order of the response. Equal items are in the order of their keys.</summary>
    private static Comparison<KvItem> ComparisonOf(RangeRequest request)
    {
        Comparison<KvItem> ascending = request.SortTarget switch
        {
            SortTarget.Version => (left, right) => left.Version.CompareTo(right.Version),
            SortTarget.Create => (left, right) => left.CreateRevision.CompareTo(right.CreateRevision),
            SortTarget.Mod => (left, right) => left.ModRevision.CompareTo(right.ModRevision),
            SortTarget.Value => (left, right) => left.Value.Span.SequenceCompareTo(right.Value.Span),
            _ => (left, right) => left.Key.CompareTo(right.Key),
        };
        var descends = Order(request) == SortOrder.Descend;
        return (left, right) =>
            (descends ? ascending(right, left) : ascending(left, right)) is var order and not 0
                ? order
                : left.Key.CompareTo(right.Key);
    }
}
