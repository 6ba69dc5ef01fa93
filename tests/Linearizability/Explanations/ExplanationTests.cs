using RaftKv.Linearizability.Explanations;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Tests.Search;
using Xunit;

namespace RaftKv.Linearizability.Tests.Explanations;

public sealed class ExplanationTests
{
    private static readonly KvModel _model = new();

    [Fact]
    public void A_stale_read_is_explained_by_two_operations()
    {
        var history = new List<Operation<KvInput, KvOutput>>();
        for (var i = 0; i < 200; i++)
        {
            history.Add(new(i % 3, KvInput.Put("x", $"{i}"), KvOutput.Done, 10 * i, (10 * i) + 15));
            history.Add(new(7, KvInput.Get("y"), KvOutput.Read(null), 10 * i, (10 * i) + 5));
        }

        history.Add(new(8, KvInput.Get("x"), KvOutput.Read("100"), 3_000, 4_102));
        var explanation = Checker.Explain(_model, history)!;
        Assert.Equal(2, explanation.Core.Count);
        Assert.Equal(400, explanation.Core[1]);
        Assert.Matches(
            "^client 8 read \"100\" from x between 3,000 and 4,102, "
            + "but the value was stale: client [0-2] put x = \"1[0-9]+\", completed at [12],[0-9]+$",
            explanation.Sentence);
    }

    [Fact]
    public void An_equal_value_of_another_key_explains_nothing()
    {
        // The scan joins the keys, so they are checked together.
        Operation<KvInput, KvOutput>[] history =
        [
            new(1, KvInput.Put("x", "2"), KvOutput.Done, 0, 5),
            new(2, KvInput.Put("y", "1"), KvOutput.Done, 1, 6),
            new(3, KvInput.Scan("a", null), 7),
            new(4, KvInput.Get("x"), KvOutput.Read("1"), 10, 15),
        ];
        Assert.Equal([3], Checker.Explain(_model, history)!.Core);
    }

    [Fact]
    public void A_read_without_a_value_tells_nothing() => Assert.Equal(Verdict.Linearizable, Checker.Check(_model, [
        new(1, KvInput.Put("x", "1"), KvOutput.Done, 0, 5),
        new(2, KvInput.Get("x"), KvOutput.Done, 6, 9),
    ]).Verdict);

    [Fact]
    public void A_read_of_a_value_that_nobody_wrote_is_a_core()
    {
        var explanation = Checker.Explain(_model, [
            new(1, KvInput.Put("x", "1"), KvOutput.Done, 0, 5),
            new(2, KvInput.Get("x"), KvOutput.Read("2"), 1, 4),
        ])!;
        Assert.Equal([1], explanation.Core);
        Assert.Equal(
            "client 2 read \"2\" from x between 1 and 4, but no operation had written this value",
            explanation.Sentence);
    }

    [Fact]
    public void A_stale_read_that_is_impossible_in_any_case_is_a_core()
    {
        // It found the value that it expects, and failed.
        var refused = Checker.Explain(_model, [
            new(0, KvInput.Put("a", "0"), KvOutput.Done, 0, 0),
            new(2, KvInput.CompareAndSwap("a", null, "2"), KvOutput.Found(null), 3, 4),
        ])!;
        Assert.Equal([1], refused.Core);

        // Each swap needs the value of the other, so nobody wrote "1". The first swap shows that before the read does.
        var unwritten = Checker.Explain(_model, [
            new(1, KvInput.CompareAndSwap("a", "2", "1"), KvOutput.Done, 0, 5),
            new(2, KvInput.CompareAndSwap("a", "1", "2"), KvOutput.Done, 0, 5),
            new(3, KvInput.Put("a", "0"), KvOutput.Done, 6, 7),
            new(4, KvInput.Get("a"), KvOutput.Read("1"), 8, 9),
        ])!;
        Assert.Equal([0], unwritten.Core);
    }

    [Fact]
    public void A_lost_write_is_named()
    {
        var explanation = Checker.Explain(_model, [
            new(1, KvInput.Put("x", "1"), KvOutput.Done, 0, 5),
            new(2, KvInput.Get("x"), KvOutput.Read(null), 6, 7),
        ])!;
        Assert.Equal(
            "client 2 read nothing from x between 6 and 7, but the value was stale: client 1 put x = \"1\", "
            + "completed at 5",
            explanation.Sentence);
    }

    [Fact]
    public void A_mutex_that_is_acquired_twice_is_explained_by_two_operations()
    {
        var history = new List<Operation<LatchInput, bool>>();
        for (var i = 0; i < 400; i++)
            history.Add(new(i % 3, (LatchInput)(i % 2), output: true, 10 * i, (10 * i) + 12));
        history.Add(new(4, LatchInput.Acquire, output: true, 4100, 4110));
        history.Add(new(5, LatchInput.Acquire, output: true, 4120, 4130));
        var explanation = Checker.Explain(new LatchModel(), history)!;
        Assert.Equal([400, 401], explanation.Core);
        Assert.True(EvidenceVerifier.CheckCore(new LatchModel(), history, explanation.Core));
        Assert.Equal(
            "these 2 operations contradict each other: "
            + "client 4 acquired the mutex between 4,100 and 4,110; "
            + "client 5 acquired the mutex between 4,120 and 4,130. "
            + "The first answer that no order explains is that of client 5 at 4,130; "
            + "the model allows instead: could not acquire the mutex",
            explanation.Sentence);
    }

    [Fact]
    public void A_mutex_that_was_acquired_too_often_has_a_large_core()
    {
        const int Times = 12;
        var releases = Enumerable.Range(0, Times - 2)
            .Select(i => new Operation<LatchInput, bool>(i, LatchInput.Release, true, i, 1_000 + i));
        var acquires = Enumerable.Range(0, Times)
            .Select(i => 100 + (10 * i))
            .Select(call => new Operation<LatchInput, bool>(call, LatchInput.Acquire, true, call, call + 19));
        Operation<LatchInput, bool>[] history = [.. releases, .. acquires];
        var explanation = Checker.Explain(new LatchModel(), history)!;
        Assert.True(explanation.IsMinimal);
        Assert.Equal(Enumerable.Range(Times - 2, Times), explanation.Core);
        Assert.Equal(
            "clients acquired the mutex 12 times between 100 and 229, "
                + "but no order of the operations makes this possible. "
                + "The first answer that no order explains is that of client 210 at 229; "
                + "the model allows instead: could not acquire the mutex",
            explanation.Sentence);
        Assert.False(EvidenceVerifier.CheckCore(new LatchModel(), history, [.. explanation.Core.Skip(1)]));
    }

    [Fact]
    public void A_large_core_has_no_operation_that_it_does_not_need()
    {
        const int Times = 40;
        var history = new List<Operation<LatchInput, bool>>();
        for (var i = 0; i < Times; i++)
        {
            history.Add(new(1, LatchInput.Acquire, true, 10 * i, (10 * i) + 12));
            if (i is > 0 and < Times - 1)
                history.Add(new(2, LatchInput.Release, true, (10 * i) + 3, (10 * i) + 9));
        }

        var explanation = Checker.Explain(new LatchModel(), history)!;
        Assert.True(explanation.IsMinimal);
        Assert.All(explanation.Core, index => Assert.Equal(LatchInput.Acquire, history[index].Input));
    }

    [Fact]
    public void An_empty_core_and_duplicate_or_missing_operations_are_rejected()
    {
        Operation<LatchInput, bool>[] history =
            [new(1, LatchInput.Acquire, true, 0, 1), new(1, LatchInput.Release, true, 2, 3)];
        foreach (var core in new int[][] { [0, 0], [], [2], [-1] })
            Assert.False(EvidenceVerifier.CheckCore(new LatchModel(), history, core));
    }

    /// <summary>The value grew from an absent key, so a delete can make it possible again.</summary>
    [Fact]
    public void A_core_accounts_for_deletes_if_an_append_created_the_key()
    {
        Operation<KvInput, KvOutput>[] history =
        [
            new(1, KvInput.Put("a", "r"), KvOutput.Done, 0, 1),
            new(2, KvInput.Delete("a"), KvOutput.Done, 2, 9),
            new(3, KvInput.Append("a", "x"), KvOutput.Done, 2, 9),
            new(4, KvInput.Get("a"), KvOutput.Read("x"), 4, 5),
            new(5, KvInput.Get("a"), KvOutput.Read("r"), 6, 7),
        ];
        Assert.False(Cores.IsCore(_model, history, new HashSet<int> { 0, 3 }));
        Assert.False(EvidenceVerifier.CheckCore(_model, history, [0, 3]));
        var explanation = Checker.Explain(_model, history)!;
        Assert.Equal([3, 4], explanation.Core);
        Assert.True(EvidenceVerifier.CheckCore(_model, history, explanation.Core));
    }

    /// <summary>Operations outside a core may never take effect, so their answers do not count.</summary>
    [Fact]
    public void The_verifier_ignores_the_answers_of_operations_outside_the_core()
    {
        var swap = new KvTransaction(new(), new(KvInput.CompareAndSwap("b", null, "1"), KvInput.Get("a")), new());
        var append = new KvTransaction(new(), new(KvInput.Append("a", "0"), KvInput.Get("b")), new());
        Operation<KvInput, KvOutput>[] history =
        [
            new(1, KvInput.Transact(swap), KvOutput.Transacted(true,
                [new("b", KvOutput.Done), new("a", KvOutput.Read(null))]), 0, 9),
            new(2, KvInput.Get("a"), KvOutput.Read("0"), 0, 6),
            new(3, KvInput.Transact(append), KvOutput.Transacted(true,
                [new("a", KvOutput.Done), new("b", KvOutput.Read(null))]), 0, 3),
        ];
        Assert.False(Cores.IsCore(_model, history, new HashSet<int> { 0, 1 }));
        Assert.False(EvidenceVerifier.CheckCore(_model, history, [0, 1]));
    }

    [Fact]
    public void A_legal_history_has_no_explanation() =>
        Assert.Null(Checker.Explain(_model, [new(1, KvInput.Get("x"), KvOutput.Read(null), 0, 1)]));

    [Fact]
    public void A_core_is_contradictory_and_needs_every_operation() => Cases.ForAll(
        random => RandomHistory.Of(
            random,
            _model,
            (_, i) => random.Next(4) switch
            {
                0 => KvInput.Put("a", $"{random.Next(3)}"),
                1 => KvInput.Append("a", $"{i};"),
                2 => KvInput.CompareAndSwap("a", $"{random.Next(3)}", $"{random.Next(3)}"),
                _ => KvInput.Get("a"),
            },
            (_, state, input) => KvModel.Apply(state, input, out KvModelState _)),
        history =>
        {
            var explanation = Checker.Explain(_model, history);
            Assert.Equal(BruteForce.IsLinearizable(_model, history), explanation is null);
            if (explanation is null)
                return;
            var core = explanation.Core.ToHashSet();
            Assert.True(explanation.IsMinimal);
            Assert.True(EvidenceVerifier.CheckCore(_model, history, explanation.Core));
            Assert.True(Cores.IsCore(_model, history, core));
            foreach (var omitted in core)
            {
                var rest = core.Where(index => index != omitted).ToHashSet();
                Assert.False(Cores.IsCore(_model, history, rest));
            }
        });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_stale_read_of_a_repeated_value_needs_two_operations(int writers)
    {
        var history = new List<Operation<KvInput, KvOutput>>();
        for (var i = 0; i < 40; i++)
        {
            var value = i % 10 == 0 && i < 10 * writers ? "x" : $"{i % 3}";
            history.Add(new(1, KvInput.Put("a", value), KvOutput.Done, i, i));
        }

        history.Add(new(2, KvInput.Get("a"), KvOutput.Read("x"), 50, 60));
        var explanation = Checker.Explain(_model, history)!;
        Assert.Equal(2, explanation.Core.Count);
        Assert.Contains("the value was stale: client 1 put a = \"0\"", explanation.Sentence, StringComparison.Ordinal);
        Assert.True(EvidenceVerifier.CheckCore(_model, history, explanation.Core));
    }
}
