using System.Collections.Immutable;
using RaftKv.Linearizability.Tests.Search;
using Xunit;

namespace RaftKv.Linearizability.Tests;

/// <summary>Models as users write them in C#.</summary>
public sealed class OwnModelTests
{
    private static readonly Budget _budget = new() { Steps = 100_000 };

    // 2 is enqueued before 1, which overlaps it. The input 0 dequeues.
    private static readonly Operation<int, int>[] _legalQueue =
        [new(0, 1, 0, 0, 10), new(1, 2, 0, 1, 9), new(0, 0, 2, 11, 12), new(0, 0, 1, 13, 14)];

    private delegate bool Rule<TState>(TState state, int input, Outcome<int> outcome, out TState next);

    [Fact]
    public void The_explanation_of_a_bank_names_the_wrong_read_and_the_state()
    {
        var history = BankModel.History(1000, wrongRead: 800);
        var balances = history[800].Outcome.Value!.Split(' ').Select(int.Parse).ToArray();
        balances[0] -= 7;

        var explanation = Checker.Explain(new BankModel(), history)!;

        Assert.Equal(800, explanation.ImpossibleAnswer);
        Assert.Contains(800, explanation.Excerpt);
        Assert.Equal(5, explanation.Excerpt.Count);
        Assert.All(explanation.Core, index => Assert.True(history[index].Return <= history[800].Return));
        Assert.StartsWith($"client 0 read = {history[800].Outcome.Value} between ", explanation.Sentence);
        Assert.Contains("which is the first answer that no order explains", explanation.Sentence);
        var allowed = explanation.PossibleAnswers.Count > 0 ? string.Join(' ', balances) : string.Join(", ", balances);
        Assert.Contains(allowed, explanation.Sentence);
    }

    [Fact]
    public void The_explanation_of_a_sum_names_the_right_answer()
    {
        Operation<int, int>[] history =
        [
            .. Enumerable.Range(0, 30).Select(i => new Operation<int, int>(1, 1 + (i % 2), 0, 2 * i, (2 * i) + 1)),
            new(2, 0, 44, 70, 71),
            new(1, 5, 0, 72, 73),
        ];
        var sum = new Model<int>(0, (state, input, outcome, out next) =>
            (next = state + input) > state || !outcome.IsKnown || outcome.Value == state);

        var explanation = Checker.Explain(sum, history)!;

        Assert.Equal(30, explanation.ImpossibleAnswer);
        Assert.Equal(["0 = 45"], explanation.PossibleAnswers);
    }

    [Fact]
    public void An_explanation_without_the_budget_for_the_first_answer_blames_nobody()
    {
        var history = BankModel.History(1000, wrongRead: 800);
        var steps = Checker.Check(new BankModel(), history).Steps;

        var explanation = Checker.Explain(new BankModel(), history, new Budget { Steps = steps + 1 })!;

        Assert.Null(explanation.ImpossibleAnswer);
        Assert.DoesNotContain("client", explanation.Sentence);
    }

    [Fact]
    public void States_that_are_arrays_or_collections_need_no_equality()
    {
        Assert.Equal(Verdict.Illegal, Checker.Check(new BankModel(), BankModel.History(1000, 800), _budget).Verdict);
        Assert.Equal(Verdict.Illegal, CheckSum<int[]>([0], state => state[0], sum => [sum]));
        Assert.Equal(Verdict.Illegal, CheckSum<ImmutableList<int>>([0], state => state[0], sum => [sum]));
        Assert.Equal(Verdict.Illegal, CheckSum<ImmutableQueue<int>>([0], state => state.Peek(), sum => [sum]));
        Assert.Equal(Verdict.Illegal, CheckSum<ImmutableHashSet<int>>([0], state => state.Single(), sum => [sum]));
        Assert.Equal(Verdict.Illegal, CheckSum<(int[] Sums, int)>(([0], 0), state => state.Sums[0], sum => ([sum], 0)));
        Assert.Equal(Verdict.Illegal, CheckSum(Table(0), state => state["sum"][0], Table));

        static ImmutableDictionary<string, ImmutableList<int>> Table(int sum) =>
            ImmutableDictionary<string, ImmutableList<int>>.Empty.Add("sum", [sum]);
    }

    [Fact]
    public void A_record_with_a_collection_gets_advice_if_the_check_comes_to_no_verdict()
    {
        var result = ResultOfSum(new Sums([0]), state => state.All[0], sum => new([sum]), rounds: 40);

        Assert.Equal(Verdict.Unknown, result.Verdict);
        Assert.Contains("type Sums are not Equal", result.Advice);
        Assert.Contains("States", result.Advice);
        Assert.Equal(Verdict.Illegal, CheckSum(new Sums([0]), state => state.All[0], sum => new([sum]), rounds: 2));
    }

    [Fact]
    public void A_model_that_changes_its_state_in_place_is_refused()
    {
        var queue = new Model<Queue<int>>(new(), (state, input, outcome, out next) =>
        {
            next = state;
            if (input > 0)
                state.Enqueue(input);
            return input > 0 || (state.TryDequeue(out var head) && head == outcome.Value);
        });
        var cell = new Model<Cell>(new(), (state, input, outcome, out next) =>
        {
            (next = state).Value += input;
            return true;
        });
        var shallow = new Model<Sums>(new([0]), (state, input, outcome, out next) =>
        {
            (next = state with { }).All[0] = input;
            return true;
        });

        var refusal = Assert.Throws<ArgumentException>(() => Checker.Check(queue, _legalQueue));
        Assert.Contains("changes the state", refusal.Message);
        Assert.Throws<ArgumentException>(() => Checker.Explain(cell, _legalQueue));
        Assert.Throws<ArgumentException>(() => Checker.Check(shallow, _legalQueue));
    }

    [Fact]
    public void A_change_in_place_late_in_a_history_gives_no_false_verdict()
    {
        // Only the rare input -1 changes the state in place. The read overlaps it, and has seen the old sum.
        var model = new Model<int[]>([0], (state, input, outcome, out next) =>
        {
            next = input > 0 ? [state[0] + input] : state;
            next[0] = input < 0 ? 0 : next[0];
            return input != 0 || outcome.Value == state[0];
        });
        Operation<int, int>[] history =
        [
            .. Enumerable.Range(0, 5000).Select(i => new Operation<int, int>(1, 1, 0, 2 * i, (2 * i) + 1)),
            new(1, -1, 0, 10_000, 10_003),
            new(2, 0, 5000, 10_001, 10_004),
        ];

        Assert.Throws<ArgumentException>(() => Checker.Check(model, history));
    }

    /// <summary>A search takes a read at once where it is possible, and may leave out one without an answer.</summary>
    [Theory]
    [InlineData("takes effect")]
    [InlineData("has no answer")]
    [InlineData("changes nothing at first")]
    public void A_write_that_the_model_calls_read_only_is_refused(string write)
    {
        // The input -1 clears the sum.
        Operation<int, int>[] history = write switch
        {
            "takes effect" => [new(1, 5, 0, 0, 1), new(1, -1, 0, 2, 3), new(1, 0, 5, 4, 5)],
            "has no answer" => [new(1, 5, 0, 0, 1), new(2, -1, 2), new(1, 0, 0, 4, 5)],
            _ => [new(2, -1, 0, 0, 3), new(1, 5, 0, 1, 2), new(1, 0, 0, 4, 5)],
        };

        Refuses(0, state => state, sum => sum);
        Refuses<int[]>([0], state => state[0], sum => [sum]);
        // States without an equality show the mistake only by another verdict.
        if (write == "changes nothing at first")
            Refuses(new Sums([0]), state => state.All[0], sum => new([sum]));

        void Refuses<TState>(TState zero, Func<TState, int> read, Func<int, TState> of)
        {
            var model = new Model<TState>(
                zero,
                (state, input, outcome, out next) =>
                {
                    next = of(input < 0 ? 0 : read(state) + input);
                    return input != 0 || !outcome.IsKnown || outcome.Value == read(state);
                },
                isReadOnly: input => input <= 0);
            var refusal = Assert.Throws<ArgumentException>(() => Checker.Check(model, history));
            Assert.Contains("IsReadOnly", refusal.Message);
            Assert.Throws<ArgumentException>(() => Checker.Explain(model, history));
        }
    }

    [Theory]
    [InlineData(5, Verdict.Linearizable)]
    [InlineData(4, Verdict.Illegal)]
    public void A_read_may_copy_its_state(int answer, Verdict expected)
    {
        Operation<int, int>[] history = [new(1, 5, 0, 0, 1), new(2, 0, 2), new(1, 0, answer, 4, 5)];

        Assert.Equal(expected, Check<int[]>([0], state => state[0], sum => [sum]));
        Assert.Equal(expected, Check(new Sums([0]), state => state.All[0], sum => new([sum])));
        Assert.Equal(expected, Check(new Cached(0), state => state.Sum, sum => new(sum)));

        Verdict Check<TState>(TState zero, Func<TState, int> read, Func<int, TState> of) => Checker.Check(
            new Model<TState>(
                zero,
                (state, input, outcome, out next) =>
                {
                    next = of(read(state) + input);
                    return input > 0 || !outcome.IsKnown || outcome.Value == read(state);
                },
                isReadOnly: input => input == 0),
            history).Verdict;
    }

    /// <summary>A refusal counts as a read, so the core does not hold whatever that operation has returned.</summary>
    [Fact]
    public void An_explanation_does_not_clear_the_operations_outside_its_core()
    {
        Assert.Null(Explain(KvOutput.Done));
        var explanation = Explain(KvOutput.Mismatch)!;
        Assert.DoesNotContain(1, explanation.Core);
        Assert.DoesNotContain("whatever", explanation.Sentence);

        static Explanation? Explain(KvOutput release) => Checker.Explain(
            LockModel.Exclusive,
            [
                new(1, LockModel.Acquire(), KvOutput.Done, 0, 10),
                new(2, LockModel.Release(), release, 5, 15),
                new(3, LockModel.Acquire(), KvOutput.Done, 20, 30),
            ]);
    }

    [Fact]
    public void An_immutable_state_may_fill_a_field_when_it_is_first_needed() =>
        Assert.Equal(Verdict.Illegal, CheckSum(new Cached(0), state => state.Sum, sum => new(sum), rounds: 2));

    [Fact]
    public void A_model_may_tell_equal_arrays_of_its_history_apart()
    {
        int[][] tokens = [[], [0], [0]];
        var model = new Model<ImmutableQueue<int[]>>(
            [], (state, input, outcome, out next) =>
            {
                next = input > 0 ? state.Enqueue(tokens[input]) : state.IsEmpty ? state : state.Dequeue();
                return input > 0 || (!state.IsEmpty && state.Peek() == tokens[outcome.Value]);
            });
        var history = Enumerable.Range(0, 100).SelectMany(round => _legalQueue.Select(one => new Operation<int, int>(
            one.Client, one.Input, one.Outcome.Value, one.Call + (20 * round), one.Return + (20 * round))));

        Assert.Equal(Verdict.Linearizable, Checker.Check(model, [.. history], _budget).Verdict);
    }

    [Fact]
    public void The_page_shows_the_wrong_read_of_a_bank_in_red_and_its_title_as_text()
    {
        var page = HistoryPage.Render(new BankModel(), BankModel.History(1000, wrongRead: 800), "<b>bank</b>");

        Assert.Contains("<h1>&lt;b&gt;bank&lt;/b&gt;: illegal</h1>", page);
        Assert.Contains("model BankModel", page);
        Assert.StartsWith("id=o800 ", Assert.Single(page.Split("<div "), div => div.Contains("'op core' title")));
    }

    [Fact]
    public void Elements_that_are_equal_by_their_ids_are_still_different_states()
    {
        var model = new Model<ImmutableList<Row>>([new(1, 0)], (state, input, outcome, out next) =>
        {
            next = input > 0 ? [new(1, input)] : state;
            return input > 0 || !outcome.IsKnown || outcome.Value == state[0].Value;
        });

        for (var seed = 0; seed < 200; seed++)
            Assert.Equal(Verdict.Linearizable, Checker.Check(model, Legal(seed, 300, (_, input) => input)).Verdict);
    }

    [Fact]
    public void A_legal_history_stays_legal_when_the_search_begins_to_compare_elements()
    {
        var model = new Model<int[]>([0], (state, input, outcome, out next) =>
        {
            next = input > 0 ? [(state[0] + input) % 7] : state;
            return input > 0 || !outcome.IsKnown || outcome.Value == state[0];
        });

        for (var seed = 0; seed < 200; seed++)
        {
            var history = Legal(seed, 1000, (sum, input) => (sum + input) % 7);
            Assert.Equal(Verdict.Linearizable, Checker.Check(model, history).Verdict);
        }
    }

    [Fact]
    public void A_state_may_remember_its_successors()
    {
        var model = new Model<Interned>(new(0), (state, input, outcome, out next) =>
        {
            next = input > 0 ? state.With(input) : state;
            return input > 0 || !outcome.IsKnown || outcome.Value == state.Count;
        });

        Assert.Equal(Verdict.Linearizable, Checker.Check(model, Legal(1, 40, (count, _) => count + 1)).Verdict);
    }

    [Fact]
    public void An_answer_that_is_an_array_or_null_has_words()
    {
        IModel<int, string, int[]> model = new WithoutWords();

        Assert.Equal("read = [1, 2]", model.Describe("read", new([1, 2])));
        Assert.Equal("read = null", model.Describe("read", new(null!)));
    }

    /// <summary>Writes and reads of one number, each of which overlaps a few others. The input 0 reads.</summary>
    private static Operation<int, int>[] Legal(int seed, int count, Func<int, int, int> write)
    {
        var (random, value) = (new Random(seed), 0);
        var history = new Operation<int, int>[count];
        for (var at = 0; at < count; at++)
        {
            var input = random.Next(2) * random.Next(1, 5);
            value = input > 0 ? write(value, input) : value;
            var moment = 100 + (10 * at);
            history[at] = new(at, input, input > 0 ? 0 : value, moment - random.Next(40), moment + random.Next(40));
        }

        return history;
    }

    private static Verdict CheckSum<TState>(
        TState zero, Func<TState, int> read, Func<int, TState> of, int rounds = 40) =>
        ResultOfSum(zero, read, of, rounds).Verdict;

    /// <summary>Rounds of three concurrent adds, whose orders lead to equal states, and then a wrong read.</summary>
    private static CheckResult ResultOfSum<TState>(
        TState zero, Func<TState, int> read, Func<int, TState> of, int rounds)
    {
        var model = new Model<TState>(zero, (state, input, outcome, out next) =>
        {
            next = of(read(state) + input);
            return input > 0 || !outcome.IsKnown || outcome.Value == read(state);
        });
        var adds = Enumerable.Range(0, 3 * rounds)
            .Select(i => new Operation<int, int>(i % 3, 1 + (i % 3), 0, i / 3 * 2, (i / 3 * 2) + 1));
        return Checker.Check(model, [.. adds, new(0, 0, -1, 1000, 1001)], _budget);
    }

    private sealed class Model<TState>(TState initial, Rule<TState> rule, Predicate<int>? isReadOnly = null)
        : IModel<TState, int, int>
    {
        public TState Initial => initial;

        public bool IsReadOnly(int input, Outcome<int> outcome) => isReadOnly?.Invoke(input) == true;

        public bool Step(TState state, int input, Outcome<int> outcome, out TState next) =>
            rule(state, input, outcome, out next);
    }

    private sealed record Sums(int[] All);

    private sealed record Row(int Id, int Value)
    {
        public bool Equals(Row? other) => other?.Id == Id;

        public override int GetHashCode() => Id;
    }

    private sealed class Interned(int count)
    {
        private readonly Dictionary<int, Interned> _next = [];

        public int Count => count;

        public Interned With(int element) => _next.GetValueOrDefault(element) ?? (_next[element] = new(count + 1));
    }

    private sealed class WithoutWords : IModel<int, string, int[]>
    {
        public int Initial => 0;

        public bool Step(int state, string input, Outcome<int[]> outcome, out int next) => (next = state) == 0;
    }

    private sealed class Cell
    {
        public int Value { get; set; }
    }

    private sealed class Cached(int sum)
    {
        private int _sum = int.MinValue;

        public int Sum => _sum == int.MinValue ? _sum = sum : _sum;
    }
}
