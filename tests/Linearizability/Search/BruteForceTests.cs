using RaftKv.Linearizability.Explanations;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;
using Xunit;

namespace RaftKv.Linearizability.Tests.Search;

/// <summary>Compares the checker with the definition, on small random histories of every model.</summary>
public sealed class BruteForceTests
{
    // Brute force tries every order of the operations outside a core, so only small histories are compared.
    private const int ComparedMax = 5;
    private const int VerifierSteps = 5_000;

    private static readonly string?[] _values = [null, "0", "1", "2"];

    [Fact]
    public void Agrees_on_key_value_histories_whose_values_repeat() => Compare(new KvModel(), (random, _) =>
    {
        var key = random.Next(4) == 0 ? "b" : "a";
        var value = _values[random.Next(1, 4)]!;
        return random.Next(4) switch
        {
            0 => KvInput.Put(key, value),
            1 => KvInput.CompareAndSwap(key, _values[random.Next(4)], value),
            2 when random.Next(2) == 0 => KvInput.Append(key, value),
            _ => KvInput.Get(key),
        };
    }, KvAnswer);

    [Fact]
    public void Agrees_on_key_value_histories_whose_values_are_unique() => Compare(new KvModel(), (random, i) =>
        random.Next(4) switch
        {
            0 or 1 => KvInput.Put("a", $"{i}"),
            2 when random.Next(3) == 0 => KvInput.CompareAndSwap("a", i == 0 ? null : $"{random.Next(i)}", $"{i}"),
            _ => KvInput.Get("a"),
        }, KvAnswer);

    [Fact]
    public void Agrees_on_appends_with_and_without_puts() => Compare(new KvModel(), (random, i) => random.Next(8) switch
    {
        0 => KvInput.Put("a", $"{i};"),
        < 5 => KvInput.Append("a", $"{i};"),
        _ => KvInput.Get("a"),
    }, KvAnswer);

    [Fact]
    public void Agrees_on_keys_that_start_with_a_value() => Compare(new KvModel("0"), (random, _) =>
        random.Next(4) switch
    {
        0 => KvInput.Put("a", _values[random.Next(1, 4)]!),
        1 => KvInput.CompareAndSwap("a", _values[random.Next(4)], _values[random.Next(4)]),
        2 => KvInput.Transact(new KvTransaction(
            new(), new(KvInput.Get("a"), KvInput.Put("a", _values[random.Next(1, 4)]!), KvInput.Get("b")), new())),
        _ => KvInput.Get("a"),
    }, KvAnswer);

    [Fact]
    public void Agrees_on_mutexes() => Compare(
        new LatchModel(),
        (random, _) => (LatchInput)random.Next(2),
        (random, state, input) => random.Next(5) == 0 ? random.Next(2) == 0 : state == (input == LatchInput.Release));

    [Fact]
    public void Agrees_on_a_bank_whose_state_is_a_collection() => Compare(
        new BankModel(), (random, _) => Transfer.Draw(random), (_, state, input) => BankModel.Answer(state, input));

    [Fact]
    public void Agrees_on_deletes_and_on_swaps_that_return_the_value_they_found() => Compare(
        new KvModel(),
        (random, i) => (random.Next(6), i % 2 == 0 ? $"{i}" : _values[random.Next(1, 4)]!) switch
        {
            (0, var value) => KvInput.Put("a", value),
            (1, var value) => KvInput.CompareAndSwap("a", _values[random.Next(4)], value),
            (2, _) => KvInput.Delete("a"),
            (3, var value) when random.Next(2) == 0 => KvInput.Append("a", value),
            _ => KvInput.Get("a"),
        },
        (random, state, input) => random.Next(9) == 0 && input.Kind == KvKind.CompareAndSwap
            ? KvOutput.Found(_values[random.Next(4)])
            : KvModel.Apply(state, input, out _));

    [Fact]
    public void Agrees_on_scans() => Compare(
        new KvModel(),
        (random, i) => (random.Next(7), random.Next(3) == 0 ? "b" : random.Next(3) == 0 ? "c" : "a") switch
        {
            (0 or 1, var key) => KvInput.Put(key, random.Next(2) == 0 ? $"{i}" : "0"),
            (2, var key) => KvInput.Delete(key),
            (3, var key) => KvInput.CompareAndSwap(key, null, $"{i}"),
            (4 or 5, _) => KvInput.Scan(
                random.Next(2) == 0 ? "" : "b", random.Next(2) == 0 ? null : "c", random.Next(3)),
            (_, var key) => KvInput.Get(key),
        },
        (_, state, input) => KvModel.Apply(state, input, out KvModelState _));

    [Fact]
    public void Agrees_on_key_value_transactions() => Compare(
        new KvModel(),
        (random, i) => random.Next(5) switch
        {
            0 => KvInput.Put(Key(random), $"{random.Next(3)}"),
            1 => KvInput.Get(Key(random)),
            _ => KvInput.Transact(new KvTransaction(
                new([.. Enumerable.Range(0, random.Next(3)).Select(_ =>
                    new KvCompare(Key(random), (KvComparison)random.Next(4), _values[random.Next(4)]))]),
                Branch(random, i),
                Branch(random, i))),
        },
        (_, state, input) => KvModel.Apply(state, input, out KvModelState _));

    [Fact]
    public void Keeps_configurations_that_were_merged_during_a_return()
    {
        var notOne = new KvCompare("b", KvComparison.NotEqual, "1");
        var first = new KvTransaction(
            new(notOne, new KvCompare("a", KvComparison.NotEqual, "2")),
            new(KvInput.Scan("", null), KvInput.Put("a", "0")),
            new());
        var second = new KvTransaction(new(notOne), new(KvInput.Scan("", null), KvInput.Delete("b")), new());
        var model = new KvModel();
        EverySearch(
            model,
            [
                Done(0, KvInput.Transact(first), model.Initial, 0, 8),
                Done(2, KvInput.Transact(second), model.Initial.With("a", "2"), 0, 5),
                Done(4, KvInput.Put("a", "0"), model.Initial, 4, 12),
                Done(1, KvInput.Put("a", "2"), model.Initial, 0, 5),
            ],
            Verdict.Linearizable);

        static Operation<KvInput, KvOutput> Done(
            int client, KvInput input, KvModelState state, long call, long @return) =>
            new(client, input, KvModel.Apply(state, input, out _), call, @return);
    }

    private static string Key(Random random) => random.Next(3) == 0 ? "b" : "a";

    private static ValueList<KvInput> Branch(Random random, int i) =>
        new([.. Enumerable.Range(0, random.Next(4)).Select(_ => random.Next(8) switch
        {
            0 => KvInput.Put(Key(random), $"{i}"),
            1 => KvInput.Put(Key(random), "0"),
            2 => KvInput.Append(Key(random), "0"),
            3 => KvInput.Delete(Key(random)),
            4 => KvInput.CompareAndSwap(Key(random), _values[random.Next(3)], "1"),
            5 => KvInput.Scan(random.Next(2) == 0 ? "" : "b", null, random.Next(2)),
            _ => KvInput.Get(Key(random)),
        })]);

    private static KvOutput KvAnswer(Random random, KvModelState state, KvInput input)
    {
        var actual = KvModel.Apply(state, input, out KvModelState _);
        return input.Kind == KvKind.CompareAndSwap && !actual.Succeeded ? KvOutput.Mismatch : actual;
    }

    private static void Compare<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        Func<Random, int, TInput> input,
        Func<Random, TState, TInput, TOutput> answer)
        where TInput : notnull =>
        Cases.ForAll(random => RandomHistory.Of(random, model, input, answer), history =>
        {
            var expected = BruteForce.IsLinearizable(model, history) ? Verdict.Linearizable : Verdict.Illegal;
            Assert.Equal(expected, Checker.Check(model, history).Verdict);
            var order = Checker.Linearize(model, history);
            Assert.Equal(expected == Verdict.Linearizable, order is not null);
            if (order is not null)
                Assert.Null(EvidenceVerifier.CheckOrder(model, history, order));
            EverySearch(model, history, expected);
            Explains(model, history, expected);
        });

    private static void NamesFirstImpossibleAnswer<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, Explanation explanation)
        where TInput : notnull
    {
        var end = history[explanation.ImpossibleAnswer!.Value].Return;
        Assert.Equal(end, Checker.FirstImpossibleReturn(model, history));
        Assert.False(BruteForce.IsLinearizable(model, Until(end)));
        Assert.True(BruteForce.IsLinearizable(model, Until(end - 1)));

        Operation<TInput, TOutput>[] Until(long time) =>
        [
            .. history.Where(one => one.Call <= time)
                .Select(one => one.Return <= time ? one : new(one.Client, one.Input, one.Call)),
        ];
    }

    /// <summary>Checks that an illegal history has a core, and that the core needs each of its operations.</summary>
    private static void Explains<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, Verdict expected)
        where TInput : notnull
    {
        var explanation = Checker.Explain(model, history);
        Assert.Equal(expected == Verdict.Illegal, explanation is not null);
        if (explanation is not null)
            NamesFirstImpossibleAnswer(model, history, explanation);
        if (explanation is null || history.Length > ComparedMax)
            return;
        Assert.True(explanation.IsMinimal);
        Assert.True(Cores.IsCore(model, history, explanation.Core.ToHashSet()));
        Assert.NotEqual(false, EvidenceVerifier.CheckCore(model, history, explanation.Core, VerifierSteps));
        foreach (var omitted in explanation.Core)
        {
            int[] rest = [.. explanation.Core.Where(index => index != omitted)];
            Assert.False(Cores.IsCore(model, history, rest.ToHashSet()));
            Assert.NotEqual(true, EvidenceVerifier.CheckCore(model, history, rest, VerifierSteps));
        }

        // The verifier ignores operations that cannot help a core.
        int[] half = [.. Enumerable.Range(0, (history.Length + 1) / 2)];
        var isCore = Cores.IsCore(model, history, half.ToHashSet());
        Assert.NotEqual(!isCore, EvidenceVerifier.CheckCore(model, history, half, VerifierSteps));
    }

    // The checker uses these searches only if the values do not reveal the order, so call each of them directly.
    private static void EverySearch<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, Verdict expected)
        where TInput : notnull
    {
        var depthFirst = new List<IEnumerable<int>>();
        var swept = new List<IEnumerable<int>>();
        foreach (var operations in Splitter.Split(model, history))
        {
            var part = Part.Create(history, operations);
            var space = new StateSpace<TState, TInput, TOutput>(model, history, part);
            var search = new DepthFirstSearch(part, space, new BudgetMeter(default));
            if (search.Run(long.MaxValue) == Verdict.Linearizable)
                depthFirst.Add(search.Order().Select(operation => part.Source[operation]));
            var sweep = new Trail(part, space, new BudgetMeter(default), mayRepeat: false);
            if (Run(sweep, SweepLimit.All) == Verdict.Linearizable)
            {
                swept.Add(SweepOrder.Of(part, space, sweep.Sweep.Paths.First())
                    .Select(operation => part.Source[operation]));
            }

            var isLegal = sweep.Explained == part.Events.Length;
            NarrowSweeps(part, space, isLegal ? Verdict.Linearizable : Verdict.Illegal);
        }

        var parts = Splitter.Split(model, history).Count;
        foreach (var orders in new[] { depthFirst, swept })
        {
            Assert.Equal(expected == Verdict.Linearizable, orders.Count == parts);
            if (orders.Count == parts)
                Assert.Null(EvidenceVerifier.CheckOrder(model, history, PartOrders.Merge(history, orders)));
        }
    }

    private static Verdict Run(Trail trail, SweepLimit width) => trail.Run(int.MaxValue, width, long.MaxValue);

    /// <summary>A narrow sweep may not decide, but is never wrong. A sweep that can get wider always decides.</summary>
    private static void NarrowSweeps(Part part, StateSpace space, Verdict expected)
    {
        for (var width = 1; width <= 2; width++)
        {
            var meter = new BudgetMeter(default);
            var dropping = new Trail(part, space, meter, mayRepeat: false);
            if (Run(dropping, new SweepLimit(width, Merges: false)) == Verdict.Linearizable)
                Assert.Equal(Verdict.Linearizable, expected);
            var merging = new Trail(part, space, meter, mayRepeat: true);
            if (Run(merging, new SweepLimit(width, Merges: true)) == Verdict.Illegal)
                Assert.Equal(Verdict.Illegal, expected);
        }

        var unlimited = new BudgetMeter(default);
        var search = new DroppingSweep(part, space, unlimited);
        Assert.Equal(expected, search.Run(long.MaxValue));
        if (new MergingSweep(part, space, unlimited).Run(10_000, search.StuckAt) == Verdict.Illegal)
            Assert.Equal(Verdict.Illegal, expected);
    }
}
