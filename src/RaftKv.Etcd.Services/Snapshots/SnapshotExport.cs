using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Snapshots;

/// <summary>
/// Makes a snapshot in etcd's format, step by step: a bbolt file, then its SHA-256. It has no storage version, no
/// members and no position in a log, so etcd 3.4 and all later versions restore it.
/// </summary>
internal sealed class SnapshotExport : IDisposable
{
    /// <summary>A step ends when it has made so many pages.</summary>
    private const int PagesPerStep = 32;

    /// <summary>A value of more pages is read only when it is the next output, because a client may be slow.</summary>
    private const int MostValuePages = 4;

    private readonly KvRevisionReader _store;
    private readonly UserStore _users;
    private readonly int _pageBytes;
    private readonly IEnumerator<int> _steps;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    // The nodes that are complete, each in one or more parts.
    private readonly Queue<IEnumerable<byte[]>> _nodes = [];
    private Exception? _failure;
    private long _bytesOfStep;
    private int _longestRowBytes;

    /// <param name="store">The keys and leases. This object disposes it.</param>
    /// <param name="users">The users at the same revision.</param>
    /// <param name="limits">Has the size of a page.</param>
    public SnapshotExport(KvRevisionReader store, UserStore users, EtcdLimits limits)
    {
        (_store, _users, _pageBytes) = (store, users, limits.SnapshotPageBytes);
        _steps = Run().GetEnumerator();
    }

    /// <summary>The next parts of the file. The caller takes them after each step.</summary>
    public Queue<byte[]> Output { get; } = [];

    /// <summary>The length of the file without its hash. It is known when the first output appears.</summary>
    public long DatabaseBytes { get; private set; }

    /// <summary>The approximate memory of the index and of a step. It is final at the first output.</summary>
    public long MemoryBytes => _store.MemoryBytes + (2L * PagesPerStep * _pageBytes) + _longestRowBytes;

    /// <summary>Whether the file is complete, but for its <see cref="Hash"/>.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The end of the file.</summary>
    public byte[] Hash => _hash.GetCurrentHash();

    /// <summary>Does the work of one slice.</summary>
    /// <returns>See <see cref="IsComplete"/>.</returns>
    public bool Step()
    {
        if (_failure is not null)
            throw _failure;
        _bytesOfStep = 0;
        while (!IsComplete && !_store.Work.IsSliceOver && _bytesOfStep < PagesPerStep * _pageBytes)
            IsComplete = !_steps.MoveNext();
        return IsComplete;
    }

    /// <summary>Lets go of the history at once. The next step throws the failure.</summary>
    public void Abort(Exception failure)
    {
        _failure = failure;
        _store.Dispose();
    }

    public void Dispose()
    {
        _steps.Dispose();
        _hash.Dispose();
        _store.Dispose();
    }

    private static BoltElement Row(string key, byte[] value) => new(Encoding.ASCII.GetBytes(key), value);

    private static BoltElement Row(ReadOnlyMemory<byte> key, IMessage value) =>
        new(key, default) { Message = value, ValueBytes = value.CalculateSize() };

    /// <summary>The length of the field with a key's value. An empty value has no field.</summary>
    private static int FieldBytes(int valueLength) => valueLength == 0
        ? 0
        : CodedOutputStream.ComputeTagSize(Protocol.KeyValue.ValueFieldNumber)
            + CodedOutputStream.ComputeLengthSize(valueLength) + valueLength;

    private IEnumerable<int> Run()
    {
        var counter = new BoltWriter(_pageBytes, null);
        foreach (var rows in _store.Index().Concat(WriteBuckets(counter, withValues: false)))
            yield return rows;
        var meta = counter.End();
        DatabaseBytes = (long)meta.Pages * _pageBytes;
        Emit(meta.Encode());
        Emit((meta with { Transaction = 1 }).Encode());
        var writer = new BoltWriter(_pageBytes, node => _nodes.Enqueue([node])) { WriteInParts = _nodes.Enqueue };
        foreach (var rows in WriteBuckets(writer, withValues: true))
        {
            while (_nodes.TryDequeue(out var node))
            {
                foreach (var parts in EmitParts(node))
                    yield return parts;
            }

            yield return rows;
        }

        if (writer.End() != meta)
            throw new InvalidOperationException("The store of a snapshot has changed between two reads.");
        foreach (var parts in _nodes.SelectMany(EmitParts))
            yield return parts;
    }

    private IEnumerable<int> EmitParts(IEnumerable<byte[]> node)
    {
        foreach (var part in node)
        {
            Emit(part);
            yield return 1;
        }
    }

    private void Emit(byte[] pages)
    {
        _hash.AppendData(pages);
        Output.Enqueue(pages);
        _bytesOfStep += pages.Length;
    }

    private IEnumerable<int> WriteBuckets(BoltWriter writer, bool withValues)
    {
        foreach (var bucket in Schema.Buckets)
        {
            foreach (var row in RowsOf(bucket, withValues))
            {
                if (!row.Key.IsEmpty)
                    writer.Add(row);
                _longestRowBytes = Math.Max(_longestRowBytes, row.Bytes);
                _store.Work.Visit();
                yield return 1;
            }

            writer.EndBucket(Encoding.ASCII.GetBytes(bucket));
        }
    }

    /// <summary>The rows of a bucket in order. A row without a key stands for work that has no result.</summary>
    private IEnumerable<BoltElement> RowsOf(string bucket, bool withValues) => bucket switch
    {
        Schema.Auth =>
        [
            Row(Schema.AuthEnabled, [_users.Enabled ? (byte)1 : (byte)0]),
            Row(Schema.AuthRevision, Schema.Encode((long)Math.Max(_users.Revision, 1))),
        ],
        Schema.Roles => UserRows.Of(_users.Roles).Select(row => Row(row.Name.Memory, row)),
        Schema.Users => UserRows.Of(_users.Users).Select(row => Row(row.Name.Memory, row)),
        Schema.Keys => KeyRows(withValues),
        // No remaining time: without checkpoints, etcd would take it for the time of each later renewal, too.
        Schema.Leases => _store.Leases.Select(
            lease => Row(Schema.Encode(lease.Id), new LeaseRow { Id = lease.Id, Ttl = (lease.TtlMs + 999) / 1000 })),
        Schema.Meta when _store.OldestRevision > 1 =>
        [
            Row(Schema.FinishedCompaction, Schema.EncodeRevision(_store.OldestRevision)),
            Row(Schema.ScheduledCompaction, Schema.EncodeRevision(_store.OldestRevision)),
        ],
        _ => [],
    };

    private Func<IMessage?> ReaderOf(KvRevisionReader.Row row) =>
        () => _store.TryReadWithValue(row) is { } item ? RangeConversion.ToKeyValue(item) : null;

    /// <param name="withValues">Whether the rows are written. Otherwise they only have the right length.</param>
    private IEnumerable<BoltElement> KeyRows(bool withValues)
    {
        long revision = 0, change = 0;
        foreach (var found in _store.Read(mostValueBytes: withValues ? MostValuePages * _pageBytes : 0))
        {
            if (found is not { Item: { Key.IsInternal: false } item } stored)
            {
                yield return default;
                continue;
            }

            (revision, change) = (item.ModRevision, item.ModRevision == revision ? change + 1 : 0);
            var pair = RangeConversion.ToKeyValue(item.Version == 0 ? new KvItem(item.Key, default) : item);
            var row = Row(Schema.EncodeRevision(revision, change, isDelete: item.Version == 0), pair);
            var lacksValue = stored.ValueLength > 0 && item.Value.IsEmpty;
            if (lacksValue)
                row = row with { ValueBytes = row.ValueBytes + FieldBytes(stored.ValueLength) };
            yield return lacksValue && withValues ? row with { ReadMessage = ReaderOf(stored) } : row;
        }

        // etcd takes its revision from the last row. No range and no watch contains the empty key.
        if (_store.Revision > Math.Max(revision, _store.OldestRevision))
            yield return new BoltElement(Schema.EncodeRevision(_store.Revision, isDelete: true), default);
    }
}
