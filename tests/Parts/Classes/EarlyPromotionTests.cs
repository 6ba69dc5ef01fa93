using RaftKv.Classes;
using RaftKv.Classes.Json;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>The pause of a collection grows with the new objects that survive it.</summary>
public sealed class EarlyPromotionTests
{
    private const int TextBytes = 20_000;
    private const int Texts = 1000;

    [Theory]
    [InlineData(nameof(Notes.AddTexts))]
    [InlineData(nameof(Notes.AddTimers))]
    public void A_start_and_a_new_version_promote_a_large_state_in_portions(string filling)
    {
        var older = new ReplicatedClass(typeof(Notes));
        var filled = older.Create();
        filled.Run(older.Methods.Single(method => method.Name == filling).Encode([], filled.Rules));
        var heap = new CountingHeap();
        var newer = new ReplicatedClass(typeof(WithNewField)) { Heap = heap };

        var loaded = newer.Load(filled.Save(), older.Newest);
        var atStart = heap.Collections;
        loaded.Upgrade(newer.Newest, convertsTimers: false);

        Assert.InRange(atStart, 4, 10);
        Assert.InRange(heap.Collections - atStart, 4, 10);
    }

    [Fact]
    public void A_small_state_costs_no_collection()
    {
        var heap = new CountingHeap();
        var code = new ReplicatedClass(typeof(Notes)) { Heap = heap };

        code.Load(code.Create().Save());

        Assert.Equal(0, heap.Collections);
    }

    private sealed class CountingHeap : Heap
    {
        public int Collections { get; private set; }

        public override void CollectYoung() => Collections++;
    }

    [ClassVersion(1)]
    private class Notes
    {
        private readonly List<string> _texts = [];

        public void AddTexts()
        {
            for (var number = 0; number < Texts; number++)
                Add($"{number}".PadRight(TextBytes / sizeof(char)));
        }

        public void AddTimers()
        {
            var text = new string('.', TextBytes);
            for (var number = 0; number < Texts; number++)
                Replicated.CallAt(DateTimeOffset.UnixEpoch.AddDays(1), () => Add(text));
        }

        public void Add(string text) => _texts.Add(text);
    }

    [ClassVersion(2)]
    private sealed class WithNewField : Notes
    {
        public int Fee { get; set; }
    }
}
