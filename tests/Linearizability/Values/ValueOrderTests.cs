using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;
using RaftKv.Linearizability.Values;
using Xunit;

namespace RaftKv.Linearizability.Tests.Values;

public sealed class ValueOrderTests
{
    private static readonly KvModel _model = new();

    [Fact]
    public void Scans_of_many_keys_respect_the_memory_limit()
    {
        const int Keys = 300;
        var history = new List<Operation<KvInput, KvOutput>>();
        for (var i = 0; i < Keys; i++)
            history.Add(new(i, KvInput.Put($"{i}", "x"), 0));
        for (var i = 0; i < Keys; i++)
            history.Add(new(0, KvInput.Scan("", null), KvOutput.Scanned(), i, i));
        Assert.True(IsFinished(Find(history, default, out var needed)));
        Assert.InRange(needed, Keys * Keys, long.MaxValue);

        const int Allowed = 1 << 20;
        Assert.False(IsFinished(Find(history, new Budget { MemoryBytes = Allowed }, out var taken)));
        Assert.InRange(taken, 1, Allowed);
    }

    [Fact]
    public void Long_values_respect_the_time_limit()
    {
        var history = new List<Operation<KvInput, KvOutput>>();
        var value = "";
        for (var i = 0; i < 200; i++)
        {
            history.Add(new(0, KvInput.Append("a", $"{i},"), KvOutput.Done, 2 * i, 2 * i));
            value += $"{i},";
            history.Add(new(0, KvInput.Get("a"), KvOutput.Read(value), (2 * i) + 1, (2 * i) + 1));
        }

        Assert.True(IsFinished(Find(history, default, out _)));
        var budget = new Budget { Time = TimeSpan.FromSeconds(100), Clock = new CheckerTests.SecondsPerLook() };
        Assert.False(IsFinished(Find(history, budget, out _)));
    }

    [Fact]
    public void Many_possible_readers_of_a_value_do_not_need_quadratic_memory()
    {
        const int Swaps = 4_000;
        var history = new List<Operation<KvInput, KvOutput>>();
        for (var i = 0; i < Swaps; i++)
            history.Add(new(i, KvInput.CompareAndSwap("a", "0", "1"), 0));
        history.Add(new(Swaps, KvInput.Put("a", "0"), KvOutput.Done, 0, 1));
        history.Add(new(Swaps, KvInput.Get("a"), KvOutput.Read("0"), 2, 3));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(IsFinished(Find(history, default, out _)));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, (long)Swaps * Swaps);
    }

    [Fact]
    public void A_scan_in_a_transaction_may_omit_the_values_it_found()
    {
        var scan = KvInput.Transact(new KvTransaction(new(), new(KvInput.Scan("", null)), new()));
        var answer = KvOutput.Transacted(
            true, new KvItem("", KvOutput.Scanned(new KvItem("a", KvOutput.Done))));
        Operation<KvInput, KvOutput>[] history =
            [new(1, KvInput.Put("a", "1"), KvOutput.Done, 0, 1), new(1, scan, answer, 2, 3)];
        Assert.Equal(Verdict.Linearizable, Checker.Check(_model, history).Verdict);
    }

    [Fact]
    public void A_transaction_keeps_what_it_read_before_it_wrote()
    {
        var swap = KvInput.CompareAndSwap("a", "1", "2");
        var transaction = KvInput.Transact(new KvTransaction(new(), new(swap, KvInput.Put("a", "3")), new()));
        var answer = KvOutput.Transacted(true, new KvItem("a", KvOutput.Done), new KvItem("a", KvOutput.Done));
        Operation<KvInput, KvOutput>[] history =
            [new(1, KvInput.Put("a", "1"), 0), new(2, transaction, answer, 1, 2)];
        Assert.Equal(Verdict.Linearizable, Checker.Check(_model, history).Verdict);
    }

    [Fact]
    public void A_failed_swap_needs_no_search_if_another_value_holds_in_time()
    {
        Operation<KvInput, KvOutput>[] history =
        [
            new(2, KvInput.CompareAndSwap("a", "1", "2"), KvOutput.Mismatch, 0, 10),
            new(1, KvInput.Put("a", "1"), KvOutput.Done, 5, 6),
            new(1, KvInput.Get("a"), KvOutput.Read("1"), 7, 8),
            new(3, KvInput.CompareAndSwap("a", "1", "3"), KvOutput.Mismatch, 9, 20),
            new(1, KvInput.Put("a", "4"), KvOutput.Done, 15, 16),
        ];
        Assert.Equal((Verdict.Linearizable, 0), Decide(history));
        Assert.Equal([0, 1, 2, 4, 3], Checker.Linearize(_model, history)!);
    }

    [Fact]
    public void A_read_shows_that_other_values_were_replaced_although_their_writers_are_not_certain()
    {
        Operation<KvInput, KvOutput>[] history =
        [
            new(1, KvInput.Put("a", "1"), KvOutput.Done, 0, 1),
            new(2, KvInput.Put("a", "1"), KvOutput.Done, 0, 1),
            new(3, KvInput.Put("a", "2"), 0),
            new(4, KvInput.Put("a", "2"), 0),
            new(5, KvInput.Get("a"), KvOutput.Read("2"), 2, 3),
            new(5, KvInput.Get("a"), KvOutput.Read("1"), 4, 5),
        ];
        Assert.Equal((Verdict.Illegal, 0), Decide(history));
    }

    private static (Verdict, long) Decide(Operation<KvInput, KvOutput>[] history)
    {
        var result = Checker.Check(_model, history);
        return (result.Verdict, result.Steps);
    }

    private static bool IsFinished(ValueOrder order) => order.IsComplete || order.Verdict != Verdict.Unknown;

    private static ValueOrder Find(
        List<Operation<KvInput, KvOutput>> history, Budget budget, out long peakMemoryBytes)
    {
        Operation<KvInput, KvOutput>[] operations = [.. history];
        var meter = new BudgetMeter(budget);
        var part = Part.Create(operations, [.. Enumerable.Range(0, operations.Length)]);
        var order = ValueOrder.Find(_model, operations, part, meter);
        Assert.NotEqual(Verdict.Illegal, order.Verdict);
        peakMemoryBytes = meter.PeakMemoryBytes;
        return order;
    }
}
