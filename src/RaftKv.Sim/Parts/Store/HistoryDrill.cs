using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Checks how much of the history one step reads or frees, and which part the options give up. Any of these amounts
/// leads to right answers, but a wrong one makes turns long or loses history early.
/// </summary>
internal sealed class HistoryDrill(Rig rig)
{
    private const int Keys = 12;
    private const int Slice = 4;

    private static readonly KvScan _all = new() { From = "a" };

    private readonly LabStore _store = LabStore.WithHistory(new KvOptions
    {
        Memory = new MemoryAccount(10 * Slice * KvEvent.ObjectsBytes),
        Sizes = new() { VisitedRecords = Slice, DeletedPerTurn = Slice, HistoryBlockBytes = rig.Any(1, 300) },
    });

    /// <summary>The bytes of each key with its value.</summary>
    private readonly int[] _sizes = [.. Enumerable.Range(0, Keys).Select(_ => rig.Any(2, 4, 6))];

    private KvStateMachine Machine => _store.Machine;

    public async Task RunAsync(MemoryGuard memory)
    {
        foreach (var (number, bytes) in _sizes.Index())
            _store.Apply(KvRequest.Put($"{(char)('a' + number)}k", new byte[bytes - 2]));
        ReadInSlices(mostBytes: rig.Any(4, 6, 8));
        ReadInSlices(mostBytes: 100);
        DeleteAll();
        KeepBytes(memory);
        await KeepTimeAsync(memory);
        DeleteInSlices(keys: rig.Any(Slice, Slice + 1, 3 * Slice));
    }

    /// <summary>The number of keys from one on that are needed for so many bytes, or all that are left.</summary>
    private int KeysFor(int first, int bytes) =>
        Enumerable.Range(0, Keys - first).Count(before => _sizes.Skip(first).Take(before).Sum() < bytes);

    private void ReadInSlices(int mostBytes)
    {
        using var view = new KvView(Machine.State, _all);
        for (var first = 0; first < Keys;)
        {
            var changes = Machine.ReadEvents(_all, first + 2, rig.Any<long?>(null, 0), mostBytes).Events!.Changes;
            rig.Equal("the changes in one step", changes.Count, Math.Min(Slice + 1, KeysFor(first, mostBytes + 1)));
            var items = view.Read(Keys, mostBytes)!.Items;
            rig.Equal("the keys in one step of a view", items.Count, Math.Min(Slice, KeysFor(first, mostBytes)));
            first += items.Count;
        }

        using var reader = new KvRevisionReader(Machine.State);
        rig.Same("the steps of an export's index", reader.Index(Slice), Enumerable.Repeat(Slice, Keys / Slice));
        var past = Machine.Query(KvRequest.Scan(_all with { Revision = Keys })).Page!;
        rig.Equal("the keys in a page of the past", past.Items.Count, Slice);
    }

    /// <summary>An etcd watch reads a large revision in slices. A Clerk's watch needs memory for all of it.</summary>
    private void DeleteAll()
    {
        var revision = _store.Apply(KvRequest.DeleteRange(_all)).Revision;
        _store.Apply(KvRequest.Put("k", "v"));
        for (var seen = 0; seen < Keys; seen += Slice)
            rig.Equal(
                "the deletions in one step", Machine.ReadEvents(_all, revision, seen).Events!.Changes.Count, Slice);
        rig.Equal("the answer to a Clerk's watch", Machine.ReadEvents(_all, revision).Status, KvStatus.Rejected);
        _store.Apply(KvRequest.Compact(Machine.Revision));
    }

    /// <summary>Taking a deletion back needs as many turns again, and begins in its last one.</summary>
    private void DeleteInSlices(int keys)
    {
        const long Lease = 1;
        var deletion = KvRequest.DeleteRange(_all);
        _store.Apply(deletion);
        _store.Apply(KvRequest.GrantLease(Rig.Ms(1), Lease));
        for (var key = 0; key < keys; key++)
            _store.Apply(KvRequest.Put($"k{key}", "v") with { Lease = Lease });
        var turns = (keys + Slice - 1) / Slice;
        _store.Apply(KvRequest.Transact(new([], [deletion, KvRequest.Put("k", "v") with { Lease = Lease + 1 }], [])));
        rig.Equal("the turns and keys after a refusal", (_store.Turns, Machine.KeyCount), ((2 * turns) - 1, keys));
        _store.TimeMs += 2;
        _store.Apply(rig.Any(deletion, KvRequest.RevokeLease(Lease), KvRequest.ExpireLeases));
        rig.Equal("those after a deletion", (_store.Turns, Machine.KeyCount), (turns, 0));
    }

    /// <summary>Beyond its limit, the history shrinks to three quarters, or to its last change.</summary>
    private void KeepBytes(MemoryGuard memory)
    {
        const int Most = 200;
        var retention = new HistoryRetention(new() { MaxHistoryBytes = Most }, Machine, memory, rig.Platform.Time);
        List<long> records = [Machine.HistoryBytes];
        for (var writes = 0; writes < 30; writes++)
        {
            _store.Apply(KvRequest.Put("k", new byte[rig.OneIn(8) ? Most : rig.Any(15, 40)]));
            records.Add(Machine.HistoryBytes - records.Sum());
            if (rig.OneIn(3))
                Machine.Cut().Dispose();
            var isDue = records.Sum() > Most;
            while (isDue && records.Count > 1 && records.Sum() > Most * 3 / 4)
                records.RemoveAt(0);
            rig.Equal("the revision to compact to", retention.Due, isDue ? Machine.Revision + 1 - records.Count : 0);
            if (isDue)
                _store.Apply(KvRequest.Compact(retention.Due));
        }
    }

    /// <summary>A member notes its revision ten times in a period, and counts its revisions in each interval.</summary>
    private async Task KeepTimeAsync(MemoryGuard memory)
    {
        var options = new KvOptions
        {
            KeepHistoryFor = Rig.Ms(rig.Any(0, 30)),
            KeepRevisions = rig.Any(1, 30),
            KeepRevisionsInterval = Rig.Ms(5),
        };
        var hasPeriod = options.KeepHistoryFor > TimeSpan.Zero;
        var retention = new HistoryRetention(options, Machine, memory, rig.Platform.Time);
        var first = Machine.Revision;
        _store.Apply(KvRequest.Compact(first));
        for (var ms = 1; ms < 45; ms++)
        {
            await rig.SleepAsync(Rig.Ms(1));
            _store.Apply(KvRequest.Put("k", "v"));
            retention.Look();
            var untilNote = hasPeriod ? 3 - (ms % 3) : int.MaxValue;
            rig.Equal("the time to the next look", retention.UntilNextLook, Rig.Ms(Math.Min(untilNote, 5 - (ms % 5))));
            var expired = Math.Max(hasPeriod ? (ms / 3 * 3) - 30 : 0, (ms / 5 * 5) - options.KeepRevisions);
            rig.Equal($"the revision to compact to after {ms} ms", retention.Due, expired > 0 ? first + expired : 0);
        }
    }
}
