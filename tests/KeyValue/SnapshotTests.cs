using System.Buffers;
using System.Text;
using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;
using static RaftKv.CoreRigs.KvRig;

namespace RaftKv.KeyValue.Tests;

[Properties(Arbitrary = [typeof(KvCommands)])]
public sealed class SnapshotTests
{
    private static readonly KvLimits _fewSessions = new()
    {
        MaxSessions = 3,
        MaxValueBytes = 1_000,
        SessionTimeout = TimeSpan.FromMilliseconds(SessionTimeoutMs),
    };

    [Property(MaxTest = 300)]
    public void A_restored_machine_behaves_like_the_original(KvCommand[] before, KvCommand[] after)
    {
        var original = Rig(KvStoreKind.HashMap, before);
        var restored = Rig(KvStoreKind.SkipList, after);
        Restore(restored.Machine, original.Snapshot);
        Assert.Equal(original.Machine.StateHash, restored.Machine.StateHash);
        Assert.Equal(original.Snapshot, restored.Snapshot);

        foreach (var command in after)
        {
            original.Apply(command, restored.Machine);
            Assert.Equal(original.Machine.StateHash, restored.Machine.StateHash);
        }
    }

    [Property(MaxTest = 300)]
    public void Every_store_yields_the_same_snapshot_and_hash(KvCommand[] commands)
    {
        var map = Rig(KvStoreKind.HashMap, commands);
        var list = Rig(KvStoreKind.SkipList, commands);

        Assert.Equal(map.Snapshot, list.Snapshot);
        Assert.Equal(map.Machine.StateHash, list.Machine.StateHash);
    }

    [Property(MaxTest = 300)]
    public void States_have_equal_hashes_exactly_when_their_snapshots_are_equal(KvCommand[] commands, KvCommand last)
    {
        var shorter = Rig(KvStoreKind.HashMap, commands);
        var longer = Rig(KvStoreKind.HashMap, [.. commands, last]);

        Assert.Equal(
            shorter.Snapshot.AsSpan().SequenceEqual(longer.Snapshot),
            shorter.Machine.StateHash == longer.Machine.StateHash);
    }

    [Fact]
    public void A_snapshot_restores_the_time_of_a_cluster_that_is_many_days_old()
    {
        const long day = 24 * 60 * 60 * 1000;
        var original = Rig(KvStoreKind.HashMap, [.. Enumerable.Range(0, 40).Select(i => Open(7, timeMs: i * day))]);
        var restored = new KvRig(new KvOptions());

        Restore(restored.Machine, original.Snapshot);

        Assert.Equal(39 * day, restored.Machine.TimeMs);
        Assert.Equal(original.Machine.StateHash, restored.Machine.StateHash);
    }

    [Fact]
    public void A_snapshot_contains_the_sessions()
    {
        var original = Rig(KvStoreKind.HashMap, [Append("k", "a")]);
        var restored = Rig(KvStoreKind.HashMap, []);
        Restore(restored.Machine, original.Snapshot);

        Assert.Equal(KvStatus.Ok, original.Apply(Append("k", "a"), restored.Machine).Status);
        Assert.Equal("a", restored.Value("k"));
    }

    [Fact]
    public void Restoring_a_snapshot_replaces_the_whole_state()
    {
        var restored = Rig(KvStoreKind.SkipList, [Put("old", "x", client: 1)]);
        Restore(restored.Machine, Rig(KvStoreKind.SkipList, [Put("new", "y", client: 2)]).Snapshot);

        Assert.Null(restored.Value("old"));
        Assert.Equal((1, 3), (restored.Machine.KeyCount, restored.Machine.SessionCount));
        Assert.Equal(KvStatus.Ok, restored.Apply(Append("new", "z", client: 1)).Status);
        Assert.Equal("yz", restored.Value("new"));
    }

    [Fact]
    public void A_snapshot_does_not_mix_up_keys_and_values()
    {
        var restored = Rig(KvStoreKind.HashMap, []);
        Restore(restored.Machine, Rig(KvStoreKind.HashMap, [Put("key", "value")]).Snapshot);

        Assert.Equal("value", restored.Value("key"));
        Assert.Null(restored.Value("value"));
    }

    [Fact]
    public void A_snapshot_stores_the_code_of_a_rejection_not_its_text()
    {
        var limits = new KvLimits { MaxValueBytes = 1 };
        var rig = new KvRig(new KvOptions { Limits = limits }, clients: 1);
        var rejected = rig.Apply(Append("k", "too long"));

        Assert.Equal("the value would have 8 bytes; the limit is 1", rejected.Detail);
        Assert.DoesNotContain("limit", Encoding.Latin1.GetString(rig.Snapshot), StringComparison.Ordinal);
    }

    [Fact]
    public void A_snapshot_splits_long_results_and_restores_them()
    {
        var rig = new KvRig(new KvOptions(), clients: 3, Put("k", new string('x', 100_000)));
        for (ulong request = 2; request <= 100; request++)
            rig.Apply(Of(KvRequest.CompareAndSwap("k", null, default), 1 + (request % 3), request));
        var hash = rig.Machine.StateHash;
        using var cut = rig.Machine.Cut();
        var (whole, piece) = (new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
        for (var goesOn = true; goesOn; piece.ResetWrittenCount())
        {
            rig.Apply(Put("k", "other", request: 101, first: 101));
            goesOn = cut.WriteNext(piece);
            Assert.InRange(piece.WrittenCount, 0, 140_000);
            whole.Write(piece.WrittenSpan);
        }

        var restored = new KvStateMachine(new KvOptions());
        Restore(restored, whole.WrittenMemory, pieceBytes: 10_000);

        Assert.InRange(whole.WrittenCount, 10_000_000, 11_000_000);
        Assert.Equal(hash, restored.StateHash);
    }

    [Fact]
    public void Ten_thousand_idle_sessions_need_little_space()
    {
        var options = new KvOptions();
        var empty = new KvRig(options, clients: 0).Snapshot.Length;
        var rig = new KvRig(options, clients: 0);
        for (var client = 1; client <= 10_000; client++)
        {
            var session = rig.Machine.Apply(new(3 * client), Open((ulong)client, client * 20L)).Session!.Client;
            rig.Machine.Apply(
                new((3 * client) + 1), Put("k", "v") with { ClientId = session, TimeMs = client * 20L });
            rig.Machine.Apply(
                new((3 * client) + 2),
                Of(KvRequest.KeepAlive, number: 2, first: 2) with { ClientId = session, TimeMs = client * 20L });
        }

        var snapshot = rig.Snapshot;
        Assert.Equal(10_000, rig.Machine.SessionCount);
        Assert.InRange(snapshot.Length - empty, 10_000, 13 * 10_000);

        // The table needs no more memory than its restore allocates. This thread's allocations exclude other tests.
        var restored = new KvStateMachine(options);
        var before = GC.GetAllocatedBytesForCurrentThread();
        Restore(restored, snapshot);
        var bytes = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(10_000, restored.SessionCount);
        Assert.InRange(bytes, 10_000, 250 * 10_000);
    }

    [Property(MaxTest = 100)]
    public void A_corrupted_snapshot_is_refused(KvCommand[] commands, int at, byte flip)
    {
        var machine = Rig(KvStoreKind.HashMap, []).Machine;
        var snapshot = Rig(KvStoreKind.HashMap, commands).Snapshot;
        var harmed = snapshot.ToArray();
        harmed[(uint)at % (uint)harmed.Length] ^= (byte)(flip | 1);

        Assert.Throws<InvalidDataException>(() => Restore(machine, harmed));
        Assert.Throws<InvalidDataException>(() => Restore(machine, snapshot.AsMemory(0, snapshot.Length - 1)));
        Assert.Throws<InvalidDataException>(() => Restore(machine, new byte[] { 1 }.Concat(snapshot).ToArray()));
        Assert.Throws<InvalidDataException>(() => Restore(machine, snapshot.Append((byte)0).ToArray()));
        Assert.Throws<InvalidDataException>(() => Restore(machine, default));
    }

    [Fact]
    public void A_snapshot_that_claims_more_data_than_it_has_is_refused()
    {
        var machine = Rig(KvStoreKind.HashMap, []).Machine;

        var block = Assert.Throws<InvalidDataException>(
            () => Restore(machine, Convert.FromHexString("FFFFFF7F0500FFFFFFFF0F")));
        var count = Assert.Throws<InvalidDataException>(
            () => Restore(machine, Convert.FromHexString("070000000500FFFFFFFF0F")));

        Assert.Equal("Malformed key-value snapshot: the last block is cut off.", block.Message);
        Assert.Equal("Malformed key-value snapshot: blocks are missing at its end.", count.Message);
    }

    [Property(MaxTest = 500)]
    public void A_snapshot_is_consistent_despite_concurrent_writes(
        KvCommand[] before, KvCommand[] during, byte pace, bool hasHistory)
    {
        foreach (var kind in Enum.GetValues<KvStoreKind>())
        {
            var state = new KvState(KvRig.OnDisk(new KvOptions { Store = kind }));
            if (hasHistory)
                state.BeginHistory();
            var execution = new KvExecution(state);
            foreach (var command in before.Where(IsOnKeys))
                execution.Run(command.Request, KvLimits.Default);
            var expected = state.Store.InKeyOrder().Select(entry => (entry.Key, Text(entry.Value))).ToArray();
            var read = new List<(KvKey, string?)>();
            var cut = state.BeginCut();
            for (var i = 0; i < during.Length; i++)
            {
                if (!IsOnKeys(during[i]))
                    continue;
                for (var step = (pace + i) % 3; step > 0; step--)
                    Read();
                execution.Run(during[i].Request, KvLimits.Default);
            }

            while (Read() != CutStep.End)
            {
            }

            state.EndCut();
            Assert.Equal(expected, read);

            CutStep Read()
            {
                var step = cut.MoveNext();
                if (step == CutStep.Entry)
                    read.Add((cut.Current.Key, Text(cut.Current.Value)));
                return step;
            }
        }
    }

    [Property(MaxTest = 500)]
    public void Changes_are_consistent_despite_concurrent_writes(
        KvCommand[] before, KvCommand[] changes, KvCommand[] during, byte pace)
    {
        var state = new KvState(KvRig.OnDisk(new KvOptions()));
        var execution = new KvExecution(state);
        state.BeginHistory();
        Run(before);
        state.Unsaved.Restart();
        var first = state.History.End;
        Run(changes);
        var expected = new SortedDictionary<KvKey, string?>();
        for (var number = first; number < state.History.End; number = state.History.After(number))
        {
            var key = new KvKey(state.History.Read(number).KeyBytes);
            expected[key] = Text(state.Store.Find(key)?.Value);
        }

        var read = new SortedDictionary<KvKey, string?>();
        var cut = state.BeginCutOfChanges();
        foreach (var (i, command) in during.Index())
        {
            for (var step = (pace + i) % 3; step > 0; step--)
                Read();
            Run([command]);
            state.Compact(state.Revision);
            state.TidyHistory();
        }

        while (Read() != CutStep.End)
        {
        }

        Assert.Equal(expected, read);

        void Run(KvCommand[] commands)
        {
            // Long values are refused, so that changes are taken back.
            foreach (var command in commands.Where(IsOnKeys))
                execution.Run(command.Request, _fewSessions);
        }

        CutStep Read()
        {
            var step = cut.MoveNext();
            if (step is CutStep.Entry or CutStep.Absent)
                read.Add(cut.Current.Key, step == CutStep.Entry ? Text(cut.Current.Value) : null);
            return step;
        }
    }

    [Theory]
    [InlineData(KvStoreKind.HashMap)]
    [InlineData(KvStoreKind.SkipList)]
    public void A_large_snapshot_is_taken_in_short_steps_during_writes(KvStoreKind kind)
    {
        const int Keys = 5_000;
        var machine = new KvStateMachine(KvRig.OnDisk(new KvOptions { Store = kind }));
        var session = machine.Apply(new(1), Open(1)).Session!.Client;
        var index = 1L;
        for (var key = 0; key < Keys; key += 2)
            Apply(KvRequest.Put(Name(key), Encoding.UTF8.GetBytes($"old {key}")));
        var hash = machine.StateHash;
        var writer = new ArrayBufferWriter<byte>();
        using (var cut = machine.Cut())
        {
            var (pieces, longest) = (0, 0);
            for (var more = true; more; pieces++)
            {
                var before = writer.WrittenCount;
                more = cut.WriteNext(writer);
                longest = Math.Max(longest, writer.WrittenCount - before);
                for (var i = 0; i < 10; i++)
                {
                    var key = Name((int)((index * 7_919) % Keys));
                    Apply(index % 3 == 0 ? KvRequest.Delete(key) : KvRequest.Append(key, "new"u8.ToArray()));
                }
            }

            // Each step reads a few values from the disk.
            Assert.InRange(pieces, Keys / 2 / 8, Keys / 2 / 2);
            Assert.InRange(longest, 30_000, 40_000);
        }

        Assert.NotEqual(hash, machine.StateHash);
        Restore(machine, writer.WrittenMemory, 1_000);
        Assert.Equal((hash, Keys / 2), (machine.StateHash, machine.KeyCount));

        void Apply(KvRequest request)
        {
            index++;
            var id = new RequestId((ulong)index);
            machine.Apply(new(index), new KvCommand(request, session, id, id));
        }

        static string Name(int key) => $"key {key:d6}";
    }

    private static bool IsOnKeys(KvCommand command) => command.Operation <= KvOperation.Transaction;

    private static KvRig Rig(KvStoreKind store, KvCommand[] commands) =>
        new(new KvOptions { Store = store, Limits = _fewSessions }, clients: 3, commands);

    private static byte[] Rest(ISnapshotCut cut)
    {
        var writer = new ArrayBufferWriter<byte>();
        while (cut.WriteNext(writer))
        {
        }

        return writer.WrittenSpan.ToArray();
    }
}
