using System.Buffers;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// Encodes a state in blocks. Each block begins with its length (4 bytes, little endian) and contains whole items. The
/// first block contains the version, the revision and the number of entries. Entries follow in key order (key, value),
/// there and in further blocks. Then come the time and the sessions in groups. A group has a flag for remembered
/// results and a timeout, both ascending, and the number of its sessions. Its sessions are in order of their last use:
/// client id, index and time of the last use (each as the difference from the previous session), first unacknowledged
/// request, remembered results. The last block contains the state hash. Since version 6, which is used when the store
/// keeps history, the header also contains the revisions where history began and from which on it can be read, the
/// number of its records, and the leases (id, time to live, end). Each entry has its revisions, version and lease, and
/// the records of the history come before the hash. Version 7, which is used only while an alarm is raised, has the
/// alarms (kind, member) after the leases. Version 8, which is used when a hosted class has run a command, has a flag
/// for the alarms before them, and the <see cref="ClassState"/> after them. Version 9 has the
/// <see cref="SnapshotParts"/>, and then a whole snapshot of version 5 to 8. Numbers are encoded as in
/// <see cref="KvCommandCodec"/>. Equal states have equal bytes. Reading accepts only what writing produces, and checks
/// the hash.
/// </summary>
/// <remarks>
/// The changes since another snapshot have the same form, with these differences. Instead of the number of entries, the
/// header has the revision of the other snapshot. The new records of the history come next, without the old values that
/// are in the other snapshot. Then come the changed entries in the order of their last change, each after a 1. A
/// deleted key has a 2 and no value, and a 0 ends the entries.
/// <para>
/// In version 9, the header has only the number of the leases. They follow the header, there and in further blocks,
/// and the last one ends its block. Changes have only the <see cref="ChangedLeases"/>, and no end for an ended one.
/// </para>
/// <para>
/// <see cref="KvSnapshotCut"/> writes the blocks while commands go on, from a view of the entries
/// (<see cref="IEntriesCut"/>). <see cref="KvSnapshotRestore"/> cuts the received bytes into blocks again, from which
/// <see cref="KvSnapshotReader"/> builds a new state.
/// </para>
/// </remarks>
internal static class KvSnapshot
{
    /// <summary>
    /// The oldest version. Its keys are in the order of UTF-16, its groups of sessions have no
    /// flag, and its rejected results have a sentence as their reason.
    /// </summary>
    public const byte Version4 = 4;

    private const byte WithoutHistory = 5;
    private const byte WithHistory = 6;
    private const byte WithAlarms = 7;
    private const byte WithClass = 8;
    private const byte WithParts = 9;
    private static readonly FormatVersions _versions = new(Version4, WithParts);

    private const byte EndOfChanges = 0;
    private const byte ChangedKey = 1;
    private const byte DeletedKey = 2;

    /// <param name="state">The state.</param>
    /// <param name="entries">The number of entries that follow, or the revision to which the changes belong.</param>
    /// <param name="records">The number of records of the history that follow.</param>
    /// <param name="leases">The number of leases in the snapshot.</param>
    /// <param name="destination">Where to write.</param>
    public static void WriteHeader(
        KvState state, long entries, long records, int leases, IBufferWriter<byte> destination)
    {
        if (SnapshotParts.AreIn(state))
        {
            destination.Write([WithParts]);
            SnapshotParts.Write(state, destination);
        }

        var inHeader = SnapshotParts.AreIn(state) ? [] : state.Leases.All;
        var alarms = state.Alarms.Raised.Count;
        var hasClass = state.Class is { IsUsed: true, HasVersion: false };
        var header = Begin(destination, 2 + ((7 + (3 * inHeader.Count) + alarms) * SpanWriter.MaxVarintBytes));
        header.Byte(hasClass ? WithClass : alarms > 0 ? WithAlarms : state.HasHistory ? WithHistory : WithoutHistory);
        header.Varint((ulong)state.Revision);
        header.Varint((ulong)entries);
        if (state.HasHistory)
        {
            header.Varint((ulong)state.BeganAt);
            header.Varint((ulong)state.OldestRevision);
            header.Varint((ulong)records);
            header.Varint((ulong)leases);
            foreach (var (id, ttlMs, dueMs) in inHeader)
            {
                header.Varint((ulong)id);
                header.Varint((ulong)ttlMs);
                header.Varint((ulong)dueMs);
            }
        }

        if (hasClass)
            header.Flag(alarms > 0);
        if (alarms > 0)
            state.Alarms.Write(ref header);
        destination.Advance(header.Written);
        if (hasClass)
            state.Class.Write(destination);
    }

    public static void WriteLease((long Id, long TtlMs, long DueMs) lease, IBufferWriter<byte> destination)
    {
        WriteVarint(destination, (ulong)lease.Id);
        WriteVarint(destination, (ulong)lease.TtlMs);
        if (lease.TtlMs > 0)
            WriteVarint(destination, (ulong)lease.DueMs);
    }

    public static void WriteEntry(in KvItem item, bool hasHistory, IBufferWriter<byte> destination)
    {
        WriteBytes(destination, item.Key.Span);
        WriteBytes(destination, item.Value.Span);
        if (!hasHistory)
            return;
        var metadata = Begin(destination, 4 * SpanWriter.MaxVarintBytes);
        KvResultCodec.WriteMetadata(ref metadata, item);
        destination.Advance(metadata.Written);
    }

    /// <summary>Writes a step of a cut of changes.</summary>
    public static void WriteChange(CutStep step, in KvItem item, IBufferWriter<byte> destination)
    {
        if (step == CutStep.Nothing)
            return;
        destination.Write([step switch
        {
            CutStep.Entry => ChangedKey,
            CutStep.Absent => DeletedKey,
            _ => EndOfChanges,
        }]);
        if (step == CutStep.Entry)
            WriteEntry(item, hasHistory: true, destination);
        else if (step == CutStep.Absent)
            WriteBytes(destination, item.Key.Span);
    }

    public static void WriteHash(KvState state, IBufferWriter<byte> destination)
    {
        var trailer = Begin(destination, sizeof(ulong));
        trailer.Fixed64(state.Hash);
        destination.Advance(trailer.Written);
    }

    /// <param name="reader">The reader.</param>
    /// <param name="block">The block that it reads.</param>
    /// <param name="state">The state, which gets the new revision and leases.</param>
    /// <param name="leases">Reads the leases, and knows whether changes follow.</param>
    /// <returns>The number of entries that follow, and of records of the history.</returns>
    public static (ulong Entries, ulong Records) ReadHeader(
        ref SpanReader reader, ReadOnlySpan<byte> block, KvState state, LeasesReader leases)
    {
        var version = reader.Version(_versions);
        if (version == WithParts)
        {
            SnapshotParts.Read(ref reader, state);
            version = (int)reader.Number("version after the parts", WithoutHistory, WithClass);
        }

        var former = state.Revision;
        state.Revision = reader.Number("revision", former);
        var entries = !leases.IsChanges
            ? reader.Varint("number of entries")
            : (ulong)reader.Number("changed revision", former, former);
        if (version <= WithoutHistory)
            return !leases.IsChanges ? (entries, 0UL) : throw reader.Malformed("version", "has no changes");
        state.BeganAt = reader.Number("first revision of the history", 1, state.Revision);
        state.Compact(reader.Number("oldest revision", Math.Max(state.BeganAt, state.OldestRevision), state.Revision));
        var records = reader.Varint("number of records");
        leases.ReadHeader(ref reader);
        var hasAlarms = version == WithClass ? reader.Flag("whether there are alarms") : version == WithAlarms;
        state.Alarms.Read(ref reader, hasAlarms);
        if (version == WithClass)
            state.Class.Read(ref reader, block);
        return (entries, records);
    }

    /// <summary>
    /// Reads a record of the history. The entries must be those after all changes, or those of the other snapshot.
    /// </summary>
    /// <param name="reader">The reader.</param>
    /// <param name="block">The block that it reads.</param>
    /// <param name="state">The state, which gets the record.</param>
    /// <param name="firstChange">The first record since the other snapshot; 0: there is none.</param>
    /// <param name="revision">The revision of the last record.</param>
    public static void ReadRecord(
        ref SpanReader reader, ReadOnlySpan<byte> block, KvState state, long firstChange, ref long revision)
    {
        var start = reader.Offset;
        var record = HistoryRecord.ReadFull(ref reader);
        if (record.Revision < Math.Max(revision, state.OldestRevision) || record.Revision > state.Revision)
            throw reader.Malformed("revision of a change", $"{record.Revision} is out of order");
        revision = record.Revision;
        var key = new KvKey(block[record.Key]);
        var entry = state.Store.Find(key);
        if (record.IsUnchanged)
        {
            if (entry is null || entry.LastRecord >= firstChange)
                throw reader.Malformed("flags", "refer to a value that is not in the other snapshot");
            state.RecordBeforeSet(key, entry, record.Revision, record.IsDelete ? KvChange.Delete : KvChange.Replace);
        }
        else
        {
            entry ??= state.Deleted.Find(key);
            if (entry is null)
                state.Deleted.Add(entry = new KvEntry(key));
            entry.LastRecord = state.History.Add(block[start..reader.Offset], entry.LastRecord);
        }

        state.TidyHistory();
    }

    /// <summary>Reads a changed or deleted key.</summary>
    /// <returns>Whether there may be more.</returns>
    public static bool ReadChange(ref SpanReader reader, ReadOnlySpan<byte> block, KvState state)
    {
        var kind = reader.Byte("kind of change");
        if (kind == EndOfChanges)
            return false;
        if (kind > DeletedKey)
            throw reader.Malformed("kind of change", $"is {kind}");
        var key = reader.Key("key");
        var value = kind == ChangedKey ? block[reader.Bytes("value")] : [];
        KvItem? item = kind == ChangedKey ? ReadMetadata(ref reader, state, default) : null;
        var lastRecord = (state.Store.Find(key) ?? state.Deleted.Find(key))?.LastRecord ?? 0;
        // If the deletion of a key is compacted, no record is left that would free its entry.
        state.Set(key, item, value, lastRecord < state.History.Start ? 0 : lastRecord);
        // The key may have taken the memory of compacted records.
        state.TidyHistory();
        return true;
    }

    public static void ReadEntry(
        ref SpanReader reader, ReadOnlySpan<byte> block, KvState state, ref KvKey? previousKey, bool isOfVersion4)
    {
        var key = reader.Key("key");
        if (isOfVersion4 ? state.Store.Find(key) is not null : previousKey is not null && previousKey >= key)
            throw reader.Malformed("key", "is out of order");
        var entry = new KvEntry(previousKey = key);
        state.Store.Add(entry);
        state.Restore(entry, block[reader.Bytes("value")]);
        if (state.HasHistory)
        {
            var item = ReadMetadata(ref reader, state, default);
            entry.SetMetadata(item);
            state.Leases.Move(entry, 0, item.Lease);
        }

        state.Include(entry);
    }

    public static void ReadHash(ref SpanReader reader, KvState state)
    {
        var hash = reader.Fixed64("state hash");
        if (hash != state.Hash)
            throw reader.Malformed("state hash", $"is {hash:x16}, but the content has {state.Hash:x16}");
    }

    private static KvItem ReadMetadata(ref SpanReader reader, KvState state, KvItem item)
    {
        item = KvResultCodec.ReadMetadata(ref reader, item);
        return item.Lease == 0 || state.Leases.Contains(item.Lease)
            ? item
            : throw reader.Malformed("lease", $"{item.Lease} does not exist");
    }

    private static void WriteBytes(IBufferWriter<byte> destination, ReadOnlySpan<byte> bytes)
    {
        WriteVarint(destination, (ulong)bytes.Length);
        destination.Write(bytes);
    }

    public static void WriteVarint(IBufferWriter<byte> destination, ulong value)
    {
        var writer = Begin(destination, SpanWriter.MaxVarintBytes);
        writer.Varint(value);
        destination.Advance(writer.Written);
    }

    private static SpanWriter Begin(IBufferWriter<byte> destination, int bytes) => new(destination.GetSpan(bytes));
}
