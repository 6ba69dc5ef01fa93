using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Calls wait for a survey if the state may have filled its memory, but not because of garbage.</summary>
public sealed class GarbageTests
{
    private const int HeapBytes = 8 << 20;
    private const int BlockBytes = 50_000;

    private readonly ScriptedHeap _heap = new() { LiveBytes = HeapBytes / 4, OldBytes = HeapBytes / 4 };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Garbage_holds_no_call(bool hasShadow) => Run(hasShadow, async lab =>
    {
        for (var call = 0; call < 200; call++)
        {
            var began = lab.Rig.Now;
            _heap.YoungGarbageBytes += BlockBytes;
            await lab.Client<Blocks>().CallAsync(b => b.Allocate(false));
            Assert.InRange(lab.Rig.Now - began, TimeSpan.Zero, Rig.Moment);
        }

        Assert.Equal(0, lab.Logged("have paused"));
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_state_that_grows_is_stopped(bool hasShadow, bool programShrinks) => Run(hasShadow, async lab =>
    {
        var state = lab.Cluster.Leader.StateMachine.State.Class;
        await Assert.ThrowsAsync<KvRejectedException>(async () =>
        {
            for (var call = 0; call < 100; call++)
            {
                _heap.OldBytes += state.Object.Shadow is null ? BlockBytes : 2 * BlockBytes;
                if (programShrinks && call == 8)
                    _heap.OldBytes -= _heap.LiveBytes;
                await lab.Client<Blocks>().CallAsync(b => b.Allocate(true));
            }
        });

        await lab.RestAsync();
        Assert.InRange(100 * state.MemoryBytes / HeapBytes, 30, 42);
        Assert.NotEqual(0, lab.Logged("a measurement of the state, which may have filled its memory"));
    });

    private void Run(bool hasShadow, Func<ClassLab, Task> test) => ClassLab.Run<Blocks>(
        async lab =>
        {
            await lab.Client<Blocks>().CallAsync(b => b.Allocate(false));
            lab.ReplaceWorker(lab.Cluster.Leader, job => ClassLab.AfterAsync(lab.Rig, Rig.Ms(3000), job));
            await test(lab);
        },
        lab =>
        {
            lab.MemoryBytes = HeapBytes;
            var serving = lab.Serving with { KeepsShadow = hasShadow, Heap = _heap };
            lab.Serving = serving with { CompareEvery = TimeSpan.FromHours(1) };
        });

    private sealed class ScriptedHeap : IProcessHeap
    {
        public long OldBytes { get; set; }

        public long YoungGarbageBytes { get; set; }

        public long UsedBytes => OldBytes + YoungGarbageBytes;

        public long LiveBytes { get; init; }

        public void CollectYoung() => YoungGarbageBytes = 0;

        public void CollectInBackground()
        {
        }
    }

    [ClassVersion(1)]
    private sealed class Blocks
    {
        private readonly List<byte[]> _blocks = [];

        public void Allocate(bool keeps)
        {
            _blocks.Add(new byte[BlockBytes]);
            if (!keeps)
                _blocks.Clear();
        }
    }
}
