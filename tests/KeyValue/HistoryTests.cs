using System.Globalization;
using FsCheck.Xunit;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>Compares the history with a model that keeps a copy of every state and a list of all changes.</summary>
public sealed class HistoryTests
{
    private static readonly KvLimits _limits = new() { MaxScanItems = 3, MaxScanBytes = 900 };

    [Property(MaxTest = 500)]
    public void Reads_and_watches_at_any_revision_equal_the_states_that_were((byte Kind, byte Key, byte Size)[] steps)
    {
        var store = new Store(KvStoreKind.HashMap);
        foreach (var (kind, key, size) in steps)
            store.Step(kind, key, size);
        var restored = store.Restored(KvStoreKind.SkipList);
        foreach (var machine in new[] { store.Rig.Machine, restored })
        {
            for (var revision = store.Oldest; revision < store.States.Count; revision++)
            {
                Assert.Equal(store.ExpectedAt(revision), Store.ReadAt(machine, revision));
                Assert.Equal(store.ExpectedFrom(revision), Store.WatchFrom(machine, revision));
            }
        }
    }

    [Property(MaxTest = 500)]
    public void A_state_and_its_later_changes_restore_the_same_state(
        (byte Kind, byte Key, byte Size)[] steps, byte pace)
    {
        var store = new Store(KvStoreKind.HashMap);
        var parts = new List<byte[]> { store.Rig.Snapshot };
        foreach (var (i, (kind, key, size)) in steps.Index())
        {
            store.Step(kind, key, size);
            if (i % (1 + (pace % 8)) == 0)
                parts.Add(store.Rig.Changes);
        }

        parts.Add(store.Rig.Changes);
        var restored = new KvStateMachine(new KvOptions { Store = KvStoreKind.SkipList, Limits = _limits });
        KvRig.RestoreParts(restored, parts);

        Assert.Equal(store.Rig.Machine.StateHash, restored.StateHash);
        Assert.Equal(store.Rig.Machine.StateBytes, restored.StateBytes);
        Assert.Equal(store.Rig.Snapshot, KvRig.Write(restored.Cut()));
        for (var revision = store.Oldest; revision < store.States.Count; revision++)
        {
            Assert.Equal(store.ExpectedAt(revision), Store.ReadAt(restored, revision));
            Assert.Equal(store.ExpectedFrom(revision), Store.WatchFrom(restored, revision));
        }

        foreach (var (kind, key, size) in steps)
            store.Step(kind, key, size);
        Assert.Equal(store.Rig.Machine.StateHash, store.Restored(KvStoreKind.HashMap).StateHash);
    }

    [Fact]
    public void Compacted_and_future_revisions_are_refused()
    {
        var store = new Store(KvStoreKind.HashMap);
        for (var i = 0; i < 10; i++)
            store.Step(kind: 0, key: 1, size: 1);
        var compact = store.Apply(KvRequest.Compact(5));
        var machine = store.Rig.Machine;

        Assert.Equal(KvStatus.Ok, compact.Status);
        Assert.Equal(new KvRefusal(KvReason.Compacted, 4, 5), store.Apply(KvRequest.Compact(4)).Refusal);
        Assert.Equal(new KvRefusal(KvReason.FutureRevision, 12, 11), store.Apply(KvRequest.Compact(12)).Refusal);
        Assert.Equal(new KvRefusal(KvReason.Compacted, 4, 5), Scan(4).Refusal);
        Assert.Equal(new KvRefusal(KvReason.FutureRevision, 12, 11), Scan(12).Refusal);
        Assert.Equal(KvStatus.Ok, Scan(5).Status);
        Assert.Equal(new KvRefusal(KvReason.Compacted, 4, 5), machine.ReadEvents(new KvScan(), 4).Refusal);

        KvResult Scan(long revision) => machine.Query(KvRequest.Scan(new KvScan { Revision = revision }));
    }

    [Fact]
    public void Memory_of_compacted_history_is_freed_by_later_commands()
    {
        var store = new Store(KvStoreKind.HashMap);
        for (var i = 0; i < 2_000; i++)
            store.Apply(KvRequest.Put("k", new byte[1_000]));
        store.Apply(KvRequest.Compact(2_000));
        for (var i = 0; i < 200; i++)
            store.Apply(KvRequest.Put("k", new byte[10]));

        Assert.InRange(store.Rig.Machine.HistoryBytes, 1_000, 20_000);
        Assert.Equal(0, store.Rig.Machine.History.Drop());
    }

    [Fact]
    public void A_swap_on_revisions_and_ranges_sees_what_the_client_has_read()
    {
        var store = new Store(KvStoreKind.HashMap);
        store.Apply(KvRequest.Put("a/1", Bytes("x")));
        store.Apply(KvRequest.Put("a/2", Bytes("y")));

        Assert.True(Holds(KvCompare.Of("a/1", KvTarget.ModRevision, KvRelation.Equal, 2)));
        Assert.True(Holds(KvCompare.Of("a/1", KvTarget.Version, KvRelation.Less, 2)));
        Assert.True(Holds(KvCompare.Of("b", KvTarget.CreateRevision, KvRelation.Equal, 0)));
        Assert.True(Holds(KvCompare.Of("a/2", KvRelation.Greater, Bytes("x"))));
        Assert.False(Holds(KvCompare.Of("b", KvRelation.NotEqual, Bytes("x"))));
        Assert.True(Holds(All(KvTarget.ModRevision, KvRelation.Less, 4)));
        Assert.False(Holds(All(KvTarget.ModRevision, KvRelation.Less, 3)));

        bool Holds(KvCompare compare) => store.Apply(KvRequest.Transact(new([compare], [], []))).Succeeded;

        static KvCompare All(KvTarget target, KvRelation relation, long number) =>
            KvCompare.Of(KvKey.Empty, target, relation, number) with { Range = new KvScan { Prefix = "a/" } };
    }

    [Fact]
    public void A_refused_transaction_leaves_neither_changes_nor_history()
    {
        var store = new Store(KvStoreKind.HashMap);
        store.Apply(KvRequest.Put("a", Bytes("1")));
        store.Apply(KvRequest.Put("b", Bytes("2")));
        store.Apply(KvRequest.Delete("b"));
        var (hash, records) = (store.Rig.Machine.EntriesHash, store.Rig.Machine.History.Count);

        var refused = store.Apply(KvRequest.Transact(new(
            [],
            [
                KvRequest.Append("a", Bytes("1")), KvRequest.Put("b", Bytes("3")), KvRequest.Delete("a"),
                KvRequest.Put("c", Bytes("4")), KvRequest.Put("c", default) with { Lease = 77 },
            ],
            [])));

        Assert.Equal(new KvRefusal(KvReason.LeaseNotFound, 77), refused.Refusal);
        Assert.Equal((hash, records), (store.Rig.Machine.EntriesHash, store.Rig.Machine.History.Count));
        Assert.Equal(store.Rig.Machine.StateHash, store.Restored(KvStoreKind.HashMap).StateHash);
        Assert.Equal(["3 b=2 then deleted", "4 b deleted"], Describe(store.Rig.Machine.ReadEvents(KvScan.Of("b"), 3)));

        static string[] Describe(KvResult result) =>
            [.. result.Events!.Changes.Select((change, i) => i == 0
                ? $"{change.Revision} {change.Key}={Text(change.Item.Value)} then deleted"
                : $"{change.Revision} {change.Key} deleted")];
    }

    /// <summary>A state machine with history, and the model.</summary>
    private sealed class Store
    {
        private readonly SortedDictionary<long, long> _leases = [];
        private readonly List<string> _changes = [];
        private readonly List<long> _revisions = [];
        private SortedDictionary<string, Entry> _present = new(StringComparer.Ordinal);
        private ulong _request;
        private long _nowMs;

        public Store(KvStoreKind kind)
        {
            Rig = new KvRig(new KvOptions { Store = kind, Limits = _limits }, clients: 1);
            Rig.Apply(new KvCommand(KvRequest.BeginHistory, default, new RequestId(1), new RequestId(1)));
        }

        public KvRig Rig { get; }

        /// <summary>The state at each revision.</summary>
        public List<SortedDictionary<string, Entry>> States { get; } = [[], []];

        public int Oldest { get; private set; } = 1;

        private int Next => States.Count;

        public static string[] ReadAt(KvStateMachine machine, long revision)
        {
            var lines = new List<string>();
            for (var range = new KvScan { Revision = revision }; ;)
            {
                var page = machine.Query(KvRequest.Scan(range)).Page!;
                lines.AddRange(page.Items.Select(item => Line($"{item.Key}", item)));
                if (lines.Count == page.Items.Count)
                    lines.Insert(0, $"{page.Count} keys");
                if (page.Next is not { } next)
                    return [.. lines];
                range = range with { From = next };
            }
        }

        public static string[] WatchFrom(KvStateMachine machine, long revision)
        {
            var lines = new List<string>();
            while (true)
            {
                var events = machine.ReadEvents(new KvScan(), revision).Events!;
                lines.AddRange(events.Changes.Select(change => Change(
                    change.Revision, $"{change.Key}", change.IsDelete ? null : Entry.Of(change.Item),
                    change.Previous is { } previous ? Entry.Of(previous) : null)));
                if (events.Revision >= machine.Revision)
                    return [.. lines];
                Assert.True(events.Revision >= revision);
                revision = events.Revision + 1;
            }
        }

        public string[] ExpectedAt(int revision) =>
            [$"{States[revision].Count} keys", .. States[revision].Select(each => Line(each.Key, each.Value))];

        public string[] ExpectedFrom(long revision) =>
            [.. _changes.Where((_, i) => _revisions[i] >= revision)];

        public KvResult Apply(KvRequest request) =>
            Rig.Apply(Of(request, 1, ++_request, _request) with { TimeMs = _nowMs });

        public KvStateMachine Restored(KvStoreKind kind)
        {
            var machine = new KvStateMachine(KvRig.OnDisk(new KvOptions { Store = kind, Limits = _limits }));
            KvRig.Restore(machine, Rig.Snapshot, pieceBytes: 1_000);
            Assert.Equal(Rig.Machine.StateHash, machine.StateHash);
            return machine;
        }

        /// <summary>Does one of several things to the store and to the model.</summary>
        public void Step(byte kind, byte key, byte size)
        {
            var name = $"k{key % 8}";
            var other = $"k{size % 8}";
            var lease = 1 + (key % 3);
            var text = Next.ToString(CultureInfo.InvariantCulture).PadRight(size % 5 == 4 ? 700 : size % 5, '.');
            switch (kind % 12)
            {
                case 0 or 1:
                    Expect(KvRequest.Put(name, Bytes(text)), () => Put(name, text, 0));
                    break;
                case 2 or 3:
                    Expect(KvRequest.Append(name, Bytes(text)), () => Append(name, text));
                    break;
                case 4:
                    Expect(KvRequest.Delete(name), () => Delete(name));
                    break;
                case 5:
                    var range = new KvScan { From = name, To = $"k{(key % 8) + (size % 4)}" };
                    Expect(KvRequest.DeleteRange(range), () => DeleteWhere(each =>
                        string.CompareOrdinal(each, $"{range.From}") >= 0
                        && string.CompareOrdinal(each, $"{range.To}") < 0));
                    break;
                case 6:
                    KvRequest[] operations =
                    [
                        KvRequest.Append(name, Bytes(text)), KvRequest.Delete(other), KvRequest.Put(name, Bytes("z")),
                        KvRequest.Transact(new([], [KvRequest.Append(other, Bytes("y"))], [])),
                    ];
                    Expect(KvRequest.Transact(new([], operations, [])), () =>
                    {
                        Append(name, text);
                        Delete(other);
                        Put(name, "z", 0);
                        Append(other, "y");
                    });
                    break;
                case 7:
                    Expect(KvRequest.GrantLease(TimeSpan.FromMilliseconds(1 + size), lease), () =>
                    {
                        if (!_leases.ContainsKey(lease))
                            _leases.Add(lease, _nowMs + 1 + size);
                    });
                    break;
                case 8:
                    Expect(KvRequest.Put(name, Bytes(text)) with { Lease = lease }, () =>
                    {
                        if (_leases.ContainsKey(lease))
                            Put(name, text, lease);
                    });
                    break;
                case 9:
                    Expect(KvRequest.Put(name, default) with { KeepValue = true, Lease = size % 2 * lease }, () =>
                    {
                        if (_present.TryGetValue(name, out var kept) && (size % 2 == 0 || _leases.ContainsKey(lease)))
                            Put(name, kept.Value, size % 2 * lease);
                    });
                    break;
                case 10:
                    Expire(size);
                    break;
                default:
                    var revision = Math.Min(Next - 1, Oldest + (size % 4));
                    Apply(KvRequest.Compact(revision));
                    Oldest = revision;
                    break;
            }

            Assert.Equal(Next - 1, Rig.Machine.Revision);
        }

        private static string Line(string key, in KvItem item) => Line(key, Entry.Of(item));

        private static string Line(string key, Entry entry) => $"{key}={entry}";

        private static string Change(long revision, string key, Entry? now, Entry? before) =>
            $"{revision} {key}: {before} -> {now}";

        private void Expect(KvRequest request, Action change)
        {
            change();
            End();
            Apply(request);
        }

        /// <summary>Lets time pass. Leases end in the order of their ends.</summary>
        private void Expire(int milliseconds)
        {
            _nowMs += milliseconds;
            foreach (var (lease, _) in _leases.OrderBy(each => (each.Value, each.Key)).ToArray())
            {
                if (_leases[lease] >= _nowMs)
                    continue;
                DeleteWhere(key => _present[key].Lease == lease);
                _leases.Remove(lease);
            }

            End();
            Rig.Apply(new KvCommand(KvRequest.ExpireLeases, default, new(1), new(1)) with { TimeMs = _nowMs });
        }

        private void Put(string key, string value, long lease)
        {
            var before = _present.GetValueOrDefault(key);
            Change(key, new Entry(value, before?.Created ?? Next, Next, (before?.Version ?? 0) + 1, lease));
        }

        private void Append(string key, string value)
        {
            var before = _present.GetValueOrDefault(key);
            Put(key, before?.Value + value, before?.Lease ?? 0);
        }

        private void Delete(string key)
        {
            if (_present.ContainsKey(key))
                Change(key, null);
        }

        private void DeleteWhere(Func<string, bool> condition)
        {
            foreach (var key in _present.Keys.Where(condition).ToArray())
                Delete(key);
        }

        private void Change(string key, Entry? now)
        {
            _changes.Add(Change(Next, key, now, _present.GetValueOrDefault(key)));
            _revisions.Add(Next);
            if (now is null)
                _present.Remove(key);
            else
                _present[key] = now;
        }

        /// <summary>Ends a revision, if something has changed.</summary>
        private void End()
        {
            if (_revisions.Count == 0 || _revisions[^1] < Next)
                return;
            States.Add(_present);
            _present = new SortedDictionary<string, Entry>(_present, StringComparer.Ordinal);
        }
    }

    private sealed record Entry(string Value, long Created, long Modified, long Version, long Lease)
    {
        public static Entry Of(in KvItem item) =>
            new(Text(item.Value)!, item.CreateRevision, item.ModRevision, item.Version, item.Lease);
    }
}
