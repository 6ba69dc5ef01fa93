using RaftKv.CoreRigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.KeyValue.Tests;

/// <summary>Which values are in memory, and what happens to the scratch file.</summary>
public sealed class ValueMemoryTests
{
    private const int MaxBytes = 100_000;
    private const int ManyKeys = 8_000;

    private readonly List<ArrayFile> _files = [];
    private readonly ValueMemory _memory;
    private readonly KvState _state;

    public ValueMemoryTests()
    {
        _memory = new ValueMemory(MaxBytes, () =>
        {
            _files.Add(new ArrayFile());
            return _files[^1];
        });
        _state = new KvState(new KvOptions { ValueMemory = _memory });
        _state.BeginHistory();
    }

    [Fact]
    public void A_store_can_be_larger_than_its_memory()
    {
        for (var key = 0; key < 200; key++)
        {
            Put(key, 5_000);
            Assert.InRange(_memory.Bytes, 0, MaxBytes);
        }

        for (var key = 0; key < 200; key++)
            Assert.Equal(Value(key, 5_000), Entry(key).Value.ToArray());
        Assert.InRange(_memory.Bytes, MaxBytes - 5_000, MaxBytes);
    }

    [Fact]
    public void Short_values_stay_in_memory()
    {
        for (var key = 0; key < 1_000; key++)
            Put(key, 1_000);

        // The history of the new keys is not short.
        Assert.InRange(_memory.Bytes, 0, 50_000);
        Assert.Empty(_files);
    }

    [Fact]
    public void Values_that_are_read_often_stay_in_memory()
    {
        for (var key = 0; key < 200; key++)
            Put(key, 5_000);
        _ = Entry(7).Value;
        var reads = _files[0].Reads;
        for (var key = 100; key < 200; key++)
        {
            _ = Entry(key).Value;
            _ = Entry(7).Value;
        }

        Assert.InRange(_files[0].Reads - reads, 1, 100);
    }

    [Fact]
    public void A_snapshot_reads_values_on_the_disk_without_moving_them()
    {
        for (var key = 0; key < 200; key++)
            Put(key, 5_000);
        for (var key = 0; key < 10; key++)
            _ = Entry(key).Value;
        using (var cut = new KvSnapshotCut(_state, isChanges: false))
            Assert.InRange(KvRig.Write(cut).Length, 200 * 5_000, 201 * 5_000);
        var reads = _files[0].Reads;
        for (var key = 0; key < 10; key++)
            _ = Entry(key).Value;

        Assert.Equal(reads, _files[0].Reads);
    }

    [Fact]
    public void Values_that_change_during_a_snapshot_need_no_more_memory()
    {
        for (var key = 0; key < 200; key++)
            Put(key, 5_000);
        var cut = _state.BeginCut();
        for (var key = 0; key < 200; key++)
        {
            Put(key, 4_000);
            Assert.InRange(_memory.Bytes, 0, MaxBytes);
        }

        for (var key = 0; key < 100; key++)
        {
            Assert.Equal(CutStep.Entry, cut.MoveNext());
            Assert.Equal(Value(key, 5_000), cut.Current.Value.ToArray());
        }

        // The rest is not needed.
        _state.EndCut();
        Assert.InRange(_memory.Bytes, 0, MaxBytes);
    }

    [Fact]
    public void Scattered_records_leave_their_blocks_on_the_disk_and_consecutive_ones_bring_them_back()
    {
        const int Writes = 20_000;
        for (var i = 0; i < Writes; i++)
            Put(i % 100, 200);
        var history = _state.History;

        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var revision = 500; revision < Writes; revision += 500)
            Assert.Equal(revision, history.Read(history.FirstOf(revision)).Revision);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 500_000);

        var reads = _state.Scratch!.Reads;
        for (var revision = 2; revision < Writes; revision++)
            Assert.Equal(revision, history.Read(history.FirstOf(revision)).Revision);
        Assert.InRange(_state.Scratch.Reads - reads, 1, Writes / 100);
    }

    [Fact]
    public void The_file_does_not_grow_while_as_much_data_changes()
    {
        var random = new Random(1);
        for (var round = 0; round < 20_000; round++)
        {
            Put(random.Next(100), 1_024 << random.Next(5));
            _state.Compact(_state.Revision);
            _state.TidyHistory();
            // The store has 600 KB on average, and 1.6 MB if all values have their greatest length.
            Assert.InRange(_files.Sum(file => (long)file.Length), 0, 3_000_000);
        }
    }

    [Fact]
    public void A_value_that_the_disk_has_changed_is_not_returned()
    {
        for (var key = 0; key < 200; key++)
            Put(key, 5_000);
        _files[0].FlipsBits = true;

        var failure = Assert.Throws<IOException>(() => Entry(1).Value);
        Assert.Equal("a file: the disk returned other bytes than were written.", failure.Message);
    }

    [Fact]
    public void The_file_of_a_replaced_state_is_closed_after_its_snapshot()
    {
        for (var key = 0; key < 200; key++)
            Put(key, 5_000);
        var cut = new KvSnapshotCut(_state, isChanges: false);
        _state.Close();
        Assert.InRange(KvRig.Write(cut).Length, 200 * 5_000, 201 * 5_000);

        Assert.True(_files[0].IsClosed);
        var next = new KvState(new KvOptions { ValueMemory = _memory });
        for (var key = 0; key < 200; key++)
            next.Write($"{key}", null, Value(key, 5_000), KvChange.Replace, 0);
        Assert.InRange(_memory.Bytes, MaxBytes - 5_000, MaxBytes);
    }

    [Fact]
    public void A_put_leaves_its_old_value_on_the_disk_and_the_history_finds_it_there()
    {
        for (var key = 0; key < 200; key++)
            Put(key, 5_000);
        var before = _state.History.End;

        for (var key = 0; key < 100; key++)
            Put(key, 10);

        Assert.Equal(0, _files[0].Reads);
        Assert.Equal(Value(7, 5_000), _state.Past.Find("007", before).Read().Value.ToArray());
        _state.Memory.Measure();
        Assert.InRange(_state.Memory.CompactableBytes, 300 * 60, _state.Memory.HistoryBytes);
    }

    [Fact]
    public void A_snapshot_of_changes_reads_no_value_that_the_snapshot_before_it_has()
    {
        for (var key = 0; key < 200; key++)
            Put(key, 5_000);
        _state.Unsaved.Restart();
        for (var key = 0; key < 100; key++)
            Put(key, 10);

        KvRig.Write(new KvSnapshotCut(_state, isChanges: true));

        Assert.Equal(0, _files[0].Reads);
    }

    [Fact]
    public void The_history_takes_a_long_value_over_without_a_copy()
    {
        Put(0, 40_000);
        var old = Entry(0).Value;
        var before = _state.History.End;

        Put(0, 10);

        Assert.True(old.Span == _state.Past.Find("000", before).Read().Value.Span);
    }

    [Fact]
    public void The_history_of_a_large_deletion_displaces_no_value()
    {
        for (var key = 0; key < 999; key++)
            Put(key, 900);
        _state.History.BeginBlock();
        Put(999, MaxBytes - 1_000);

        for (var key = 0; key < 999; key++)
            _state.Delete(Entry(key));

        Assert.Equal(Value(999, MaxBytes - 1_000), Entry(999).Value.ToArray());
        Assert.Equal(0, _files[0].Reads);
    }

    [Fact]
    public void A_trial_snapshot_that_meets_a_full_disk_leaves_nothing_behind()
    {
        for (var key = 0; key < 100; key++)
            Put(key, 500);
        for (var key = 0; key < 100; key++)
            Put(key, 5_000);
        var before = (_memory.Bytes, _state.History.Kept);
        _files[0].IsFull = true;

        Assert.Throws<IOException>(() => KvSnapshotCut.Optional(_state));

        Assert.Equal(before, (_memory.Bytes, _state.History.Kept));
        _files[0].IsFull = false;
        Put(0, 10);
        KvSnapshotCut.Optional(_state).Dispose();
    }

    [Fact]
    public void A_long_history_touches_no_disk_while_the_memory_has_space()
    {
        var (state, memory) = WithLongHistory();

        Assert.Empty(_files);
        Assert.InRange(memory.Bytes, state.History.Bytes - state.Sizes.HistoryBlockBytes, long.MaxValue);
    }

    [Fact]
    public void A_walk_through_the_past_reads_each_block_once_if_the_memory_has_space()
    {
        var (state, memory) = WithLongHistory();
        MoveMostToDisk(memory);
        var position = state.History.FirstOf(2 + ManyKeys);

        for (var key = 0; key < ManyKeys; key++)
            Assert.Equal(Value(key, 900), state.Past.Find($"{key:d4}", position).Read().Value.ToArray());

        Assert.InRange(_files[0].Reads, 1, state.History.Bytes / (state.Sizes.HistoryBlockBytes / 2));
    }

    [Fact]
    public void No_snapshot_brings_old_history_back_into_the_memory()
    {
        var (state, memory) = WithLongHistory();
        MoveMostToDisk(memory);
        var before = memory.Bytes;

        KvRig.Write(new KvSnapshotCut(state, isChanges: true));
        KvRig.Write(new KvSnapshotCut(state, isChanges: false));

        Assert.InRange(before, 0, state.History.Bytes / 4);
        Assert.InRange(memory.Bytes, 0, before + state.Sizes.HistoryBlockBytes);
    }

    /// <summary>Lets another use take the whole memory for a moment.</summary>
    private static void MoveMostToDisk(ValueMemory memory)
    {
        memory.Account.Add(MemoryUse.Connections, memory.Account.LimitBytes);
        memory.EvictFor();
        memory.Account.Add(MemoryUse.Connections, -memory.Account.LimitBytes);
    }

    /// <summary>Writes each key twice, in scattered order, in an ample memory.</summary>
    private (KvState State, ValueMemory Memory) WithLongHistory()
    {
        var memory = new ValueMemory(long.MaxValue, CreateFile) { Account = new MemoryAccount(32 << 20) };
        var state = new KvState(new KvOptions { ValueMemory = memory });
        state.BeginHistory();
        state.Unsaved.Restart();
        for (var write = 0; write < 2 * ManyKeys; write++, state.Revision++)
        {
            var key = write * 7_919 % ManyKeys;
            var value = Value(write < ManyKeys ? key : 0, 900);
            state.Write($"{key:d4}", state.Store.Find($"{key:d4}"), value, KvChange.Replace, 0);
        }

        return (state, memory);

        ArrayFile CreateFile()
        {
            _files.Add(new ArrayFile());
            return _files[^1];
        }
    }

    private static byte[] Value(int key, int length) => [.. Enumerable.Repeat((byte)key, length)];

    private KvEntry Entry(int key) => _state.Store.Find($"{key:d3}")!;

    private void Put(int key, int length)
    {
        _state.Write($"{key:d3}", _state.Store.Find($"{key:d3}"), Value(key, length), KvChange.Replace, 0);
        _state.Revision++;
    }

    private sealed class ArrayFile : IScratchFile
    {
        private byte[] _content = [];

        public int Length => _content.Length;

        public int Reads { get; private set; }

        public bool FlipsBits { get; set; }

        public bool IsFull { get; set; }

        public bool IsClosed { get; private set; }

        public void Read(long offset, Span<byte> destination)
        {
            Assert.False(IsClosed);
            Reads++;
            _content.AsSpan((int)offset, destination.Length).CopyTo(destination);
            if (FlipsBits)
                destination[0] ^= 1;
        }

        public void Write(long offset, ReadOnlySpan<byte> data)
        {
            Assert.False(IsClosed);
            if (IsFull)
                throw new IOException("No space left on device.");
            if (offset + data.Length > _content.Length)
                Array.Resize(ref _content, (int)offset + data.Length);
            data.CopyTo(_content.AsSpan((int)offset));
        }

        public void Dispose() => IsClosed = true;

        public override string ToString() => "a file";
    }
}
