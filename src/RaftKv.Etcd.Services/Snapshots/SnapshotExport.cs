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
    private readonly KvRevisionReader _store;
    private readonly UserStore _users;
    private readonly int _pageBytes;
    private readonly IEnumerator<int> _steps;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private Exception? _failure;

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
        while (!IsComplete && !_store.Work.IsSliceOver)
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

    private static (ReadOnlyMemory<byte> Key, byte[] Value) Row(string key, byte[] value) =>
        (Encoding.ASCII.GetBytes(key), value);

    private IEnumerable<int> Run()
    {
        var counter = new BoltWriter(_pageBytes, null);
        foreach (var rows in _store.Index().Concat(WriteBuckets(counter)))
            yield return rows;
        var meta = counter.End();
        DatabaseBytes = (long)meta.Pages * _pageBytes;
        Emit(meta.Encode());
        Emit((meta with { Transaction = 1 }).Encode());
        var writer = new BoltWriter(_pageBytes, Emit);
        foreach (var rows in WriteBuckets(writer))
            yield return rows;
        if (writer.End() != meta)
            throw new InvalidOperationException("The store of a snapshot has changed between two reads.");
    }

    private void Emit(byte[] pages)
    {
        _hash.AppendData(pages);
        Output.Enqueue(pages);
    }

    private IEnumerable<int> WriteBuckets(BoltWriter writer)
    {
        foreach (var bucket in Schema.Buckets)
        {
            foreach (var (key, value) in RowsOf(bucket))
            {
                if (!key.IsEmpty)
                    writer.Add(key, value);
                _store.Work.Visit();
                yield return 1;
            }

            writer.EndBucket(Encoding.ASCII.GetBytes(bucket));
        }
    }

    /// <summary>The rows of a bucket in order. A row without a key stands for work that has no result.</summary>
    private IEnumerable<(ReadOnlyMemory<byte> Key, byte[] Value)> RowsOf(string bucket) => bucket switch
    {
        Schema.Auth =>
        [
            Row(Schema.AuthEnabled, [_users.Enabled ? (byte)1 : (byte)0]),
            Row(Schema.AuthRevision, Schema.Encode((long)Math.Max(_users.Revision, 1))),
        ],
        Schema.Roles => UserRows.Of(_users.Roles).Select(row => (row.Name.Memory, row.ToByteArray())),
        Schema.Users => UserRows.Of(_users.Users).Select(row => (row.Name.Memory, row.ToByteArray())),
        Schema.Keys => KeyRows(),
        // No remaining time: without checkpoints, etcd would take it for the time of each later renewal, too.
        Schema.Leases => _store.Leases.Select(lease => (
            (ReadOnlyMemory<byte>)Schema.Encode(lease.Id),
            new LeaseRow { Id = lease.Id, Ttl = (lease.TtlMs + 999) / 1000 }.ToByteArray())),
        Schema.Meta when _store.OldestRevision > 1 =>
        [
            Row(Schema.FinishedCompaction, Schema.EncodeRevision(_store.OldestRevision)),
            Row(Schema.ScheduledCompaction, Schema.EncodeRevision(_store.OldestRevision)),
        ],
        _ => [],
    };

    private IEnumerable<(ReadOnlyMemory<byte> Key, byte[] Value)> KeyRows()
    {
        long revision = 0, change = 0;
        foreach (var item in _store.Read())
        {
            if (item.Key.IsInternal)
            {
                yield return (default, []);
                continue;
            }

            (revision, change) = (item.ModRevision, item.ModRevision == revision ? change + 1 : 0);
            var pair = RangeConversion.ToKeyValue(item.Version == 0 ? new KvItem(item.Key, default) : item);
            yield return (Schema.EncodeRevision(revision, change, isDelete: item.Version == 0), pair.ToByteArray());
        }

        // etcd takes its revision from the last row. No range and no watch contains the empty key.
        if (_store.Revision > Math.Max(revision, _store.OldestRevision))
            yield return (Schema.EncodeRevision(_store.Revision, isDelete: true), []);
    }
}
