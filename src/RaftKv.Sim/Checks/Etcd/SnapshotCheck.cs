using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.Etcd.Snapshots;
using RaftKv.KeyValue;
using RaftKv.Sim.Oracle;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Compares a snapshot with the model at its revision: the rows as etcd reads them, and the store that RaftKv makes of
/// them. <see cref="SnapshotUsersFact"/> compares its users.
/// </summary>
/// <param name="call">A call of <c>Snapshot</c> that has succeeded.</param>
/// <param name="last">The end of the order that explains all calls.</param>
/// <param name="calls">All calls.</param>
/// <param name="rules">The model.</param>
internal sealed class SnapshotCheck(Exchange call, Instant last, IReadOnlyList<Exchange> calls, StoreRules rules)
{
    private static readonly ByteString _zero = ByteString.CopyFrom(0);

    private readonly long _revision = call.Response!.Header.Revision;
    private readonly KeySpace _keys = last.Keys;

    /// <summary>Whether the snapshot must have all that was acknowledged before the call.</summary>
    private bool IsCurrent => call.RequiresLeader || call.HadLeader;

    /// <summary>Checks all snapshots that arrived whole.</summary>
    public static IEnumerable<Finding> Run(Instant last, IReadOnlyList<Exchange> calls, StoreRules rules) =>
        from call in calls
        where call is { Request: SnapshotRequest, Response: not null }
        let problem = new SnapshotCheck(call, last, calls, rules).Problem()
        where problem is not null
        select new Finding(
            call.EndedTicks, EtcdProperties.Snapshots,
            $"{call} gets a snapshot of revision {call.Response!.Header.Revision}, but {problem}");

    /// <summary>The file that a call has received.</summary>
    public static byte[] BytesOf(Exchange call) =>
        [.. call.Responses.SelectMany(response => ((SnapshotResponse)response.Message).Blob)];

    private static string? Differ<T>(string what, IEnumerable<T> actual, IEnumerable<T> expected)
    {
        List<T> left = [.. actual], right = [.. expected];
        var same = left.Zip(right).TakeWhile(both => Equals(both.First, both.Second)).Count();
        return same == left.Count && same == right.Count ? null : $"{what} have {Text(left)} instead of {Text(right)}";

        string Text(List<T> items) => same == items.Count ? "nothing more"
            : items[same] is IMessage message ? CallText.Of(message) : $"{items[same]}";
    }

    /// <summary>A row as an event of a watch shows it. The row of a deletion has only the key.</summary>
    private static Pair PairOf(BoltElement row)
    {
        var pair = Pair.Parser.ParseFrom(row.Value.Span);
        var revision = BinaryPrimitives.ReadInt64BigEndian(row.Key.Span);
        if (row.Key.Length == 18)
            return new Pair { Key = pair.Key, ModRevision = revision };
        return pair.ModRevision == revision && pair.Version > 0 ? pair : new Pair { Key = pair.Key, Version = -1 };
    }

    private string? Problem()
    {
        var (bytes, first) = (BytesOf(call), (SnapshotResponse)call.Response!);
        if (first.RemainingBytes != (ulong)(bytes.Length - SHA256.HashSizeInBytes - first.Blob.Length))
            return $"it has {bytes.Length} bytes, unlike its first response says";
        var seen = calls.SelectMany(other => other.Responses).Where(response => response.Ticks < call.CalledTicks)
            .Select(response => response.Message.Header.Revision).DefaultIfEmpty().Max();
        if (IsCurrent && _revision < seen)
            return $"a client had seen revision {seen} before the call";
        try
        {
            using var image = new SnapshotImage(bytes);
            var store = image.Restore();
            return RowsProblem(image.ReadRows(), store.OldestRevision) ?? KeysProblem(store) ?? LeasesProblem(store)
                ?? DamageProblem(bytes);
        }
        catch (InvalidDataException refusal)
        {
            return $"it cannot be restored: {refusal.Message}";
        }
    }

    private IEnumerable<Pair> All(long revision) =>
        revision < 1 ? [] : _keys.Range(_zero, _zero, revision);

    private IEnumerable<Event> EventsFrom(long oldest) =>
        Enumerable.Range(0, (int)(_revision - oldest + 1)).SelectMany(each => _keys.EventsAt(oldest + each));

    private string? RowsProblem(Dictionary<string, List<BoltElement>> buckets, long oldest)
    {
        if (oldest > _revision || (oldest > 1 && !calls.Any(other => other.CalledTicks < call.EndedTicks
            && (other.Request as CompactionRequest)?.Revision == oldest)))
            return $"nobody has compacted revision {oldest}";
        // etcd would refuse to read the first revision if the file said that it was compacted.
        if (buckets[Schema.Meta].Count > 0 != oldest > 1)
            return $"its oldest revision is {oldest}, unlike its metadata says";
        foreach (var changes in buckets[Schema.Keys].GroupBy(row => BinaryPrimitives.ReadInt64BigEndian(row.Key.Span)))
        {
            var numbers = changes.Select(row => BinaryPrimitives.ReadInt64BigEndian(row.Key.Span[9..]));
            if (numbers.Where((number, place) => number != place).Any())
                return $"the changes of revision {changes.Key} are not numbered from 0";
        }

        var rows = buckets[Schema.Keys].ConvertAll(PairOf);
        if (Math.Max(oldest, rows.LastOrDefault()?.ModRevision ?? 1) is var ofEtcd && ofEtcd != _revision)
            return $"etcd would start at revision {ofEtcd}";
        if (buckets[Schema.Users].Exists(row => UserRow.Parser.ParseFrom(row.Value.Span).Password
            is { IsEmpty: false } hash && !hash.Span.StartsWith("$2"u8)))
            return "it has a password that is no bcrypt hash";
        var earlier = All(oldest - 1).Where(pair => rows.Contains(pair) || !MayLackOldValue(pair.Key, oldest));
        return Differ(
            "its rows", rows.Where(row => !row.Key.IsEmpty),
            earlier.OrderBy(pair => pair.ModRevision).Concat(EventsFrom(oldest).Select(change => change.Kv)));
    }

    /// <summary>A defragmentation forgets the values that the compacted revision has deleted.</summary>
    private bool MayLackOldValue(ByteString key, long oldest) =>
        _keys.EventsAt(oldest).FirstOrDefault(change => change.Kv.Key == key)?.Type == Event.Types.EventType.Delete;

    private Event WithoutForgottenValue(Event change, long oldest) =>
        change.Kv.ModRevision == oldest && MayLackOldValue(change.Kv.Key, oldest)
            ? new Event(change) { PrevKv = null }
            : change;

    private string? KeysProblem(KvStateMachine store)
    {
        var (all, events) = (RangeConversion.ToScan(_zero, _zero), new List<Event>());
        for (var next = store.OldestRevision; next <= store.Revision;)
        {
            var read = store.ReadEvents(all, next, KvPrevious.BeforeRevision).Events!;
            events.AddRange(read.Changes.Select(change => new Event
            {
                Type = change.IsDelete ? Event.Types.EventType.Delete : Event.Types.EventType.Put,
                Kv = RangeConversion.ToKeyValue(change.Item),
                PrevKv = change.Previous is { } previous ? RangeConversion.ToKeyValue(previous) : null,
            }));
            next = read.Revision + 1;
        }

        var oldest = store.OldestRevision;
        var expected = EventsFrom(oldest)
            .Select(change => events.Contains(change) ? change : WithoutForgottenValue(change, oldest));
        return store.Revision != _revision ? $"the restored store has revision {store.Revision}"
            : Differ("the restored changes", events, expected)
            ?? Differ("the restored keys", Read(_revision), All(_revision))
            ?? Differ("the oldest restored keys", Read(oldest), All(oldest));

        IEnumerable<Pair> Read(long revision)
        {
            for (var from = all.From; from is not null;)
            {
                var page = store.Query(KvRequest.Scan(all with { From = from, Revision = revision })).Page!;
                foreach (var item in page.Items)
                    yield return RangeConversion.ToKeyValue(item);
                from = page.Next;
            }
        }
    }

    /// <summary>Grants and expiries take no revision, so only some leases must be there, and only some not.</summary>
    private string? LeasesProblem(KvStateMachine store)
    {
        var leases = store.State.Leases.All.ToDictionary(lease => lease.Id, lease => lease.TtlMs / 1000);
        foreach (var grants in calls.Where(other => IsCurrent && other.Response is LeaseGrantResponse)
            .GroupBy(other => ((LeaseGrantResponse)other.Response!).ID))
        {
            var (id, grant) = (grants.Key, grants.First());
            var ttl = ((LeaseGrantResponse)grant.Response!).TTL;
            var revocations = calls.Where(other => (other.Request as LeaseRevokeRequest)?.ID == id).ToList();
            if (calls.Count(other => (other.Request as LeaseGrantRequest)?.ID == id) > 1)
                continue;
            if (grant.EndedTicks < call.CalledTicks && grant.CalledTicks + rules.ShortestTicks(ttl) > call.EndedTicks
                && revocations.TrueForAll(other => other.CalledTicks > call.EndedTicks)
                && leases.GetValueOrDefault(id) != ttl)
                return $"it lacks the lease {id} with {ttl} s";
            // An earlier revocation may have ended a restored lease with this id.
            if (leases.ContainsKey(id) && revocations.Exists(other => other.Response is not null
                && other.CalledTicks > grant.EndedTicks && other.EndedTicks < call.CalledTicks))
                return $"it has the lease {id}, which was revoked before";
        }

        return null;
    }

    /// <summary>
    /// Changes a byte that is in use, and cuts the file off there. The moment of the call chooses the place. Without
    /// the check of the hash, the damage may go unnoticed, but a refusal is the only failure that it may cause.
    /// </summary>
    private string? DamageProblem(byte[] bytes)
    {
        var database = bytes[..^SHA256.HashSizeInBytes];
        byte[] wrongHash = [.. database, .. new byte[SHA256.HashSizeInBytes]];
        var intact = call.CalledTicks % 2 == 0 ? database : wrongHash;
        if (!IsRestored(intact, skipHashCheck: true) || IsRestored(intact, skipHashCheck: false))
            return "without its hash, it is not restored exactly when the check of the hash is skipped";
        var used = Enumerable.Range(0, bytes.Length).Where(place => bytes[place] != 0).ToList();
        var at = used[(int)(call.EndedTicks % used.Count)];
        bytes[at] ^= 0x10;
        foreach (var file in (byte[][])[bytes, bytes[..at]])
        {
            if (IsRestored(file, skipHashCheck: false))
                return $"it is restored although it is damaged at byte {at}";
            IsRestored(file, skipHashCheck: true);
        }

        return null;

        static bool IsRestored(byte[] file, bool skipHashCheck)
        {
            using var image = new SnapshotImage(file);
            try
            {
                image.Import(KvLimits.Default, skipHashCheck);
                return true;
            }
            catch (InvalidDataException)
            {
                return false;
            }
        }
    }
}
