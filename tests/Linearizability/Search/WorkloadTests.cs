using RaftKv.Linearizability.Explanations;
using RaftKv.Linearizability.Tests.Formats;
using Xunit;

namespace RaftKv.Linearizability.Tests.Search;

/// <summary>
/// Writes random histories of Jepsen's workloads as EDN, and compares the verdict on that text with brute force. The
/// rules of each workload are written down again here, so brute force shares neither reader nor model with the checker.
/// </summary>
public sealed class WorkloadTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Agrees_on_lists(bool repeats) => Agrees(
        "list-append",
        (random, i) => new("txn", [.. Enumerable.Range(0, random.Next(1, 4)).Select(step =>
            new Step(random.Next(2), random.Next(2) == 0 ? null : repeats ? random.Next(3) : (10 * i) + step))]),
        (state, ask) => Transaction(state, ask, ":append", (old, value) => $"{old} {value}", list => $"[{list}]"));

    [Fact]
    public void Agrees_on_transactions_of_reads_and_writes() => Agrees(
        "rw-register",
        (random, _) => new("txn", [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ =>
            new Step(random.Next(2), random.Next(2) == 0 ? null : random.Next(5)))]),
        (state, ask) => Transaction(state, ask, ":w", (_, value) => $"{value}", value => value == "" ? "nil" : value));

    [Fact]
    public void Agrees_on_sets() => Agrees(
        "set",
        (random, _) => random.Next(2) == 0 ? new("read", []) : new("add", [new(0, random.Next(5))]),
        (state, ask) => ask.Steps is [var add]
            ? ((state.A.Contains($"{add.Value}") ? state.A : Sorted($"{state.A} {add.Value}"), ""), $"{add.Value}")
            : (state, $"#{{{state.A}}}"));

    [Fact]
    public void Agrees_on_counters() => Agrees(
        "counter",
        (random, _) => random.Next(2) == 0 ? new("read", []) : new("add", [new(0, random.Next(-2, 4))]),
        (state, ask) => ask.Steps is [var add]
            ? (($"{Number(state.A) + add.Value}", ""), $"{add.Value}")
            : (state, $"{Number(state.A)}"));

    [Fact]
    public void Agrees_on_versioned_registers() => Agrees(
        "versioned-register",
        (random, _) => random.Next(3) switch
        {
            0 => new("read", []),
            1 => new("write", [new(0, random.Next(3))]),
            _ => new("cas", [new(random.Next(3), random.Next(3))]),
        },
        (state, ask) => ask switch
        {
            { Steps: [] } => (state, state.A == "" ? "[0 nil]" : $"[{state.A} {state.B}]"),
            { F: "cas", Steps: [var cas] } when state.B != $"{cas.Key}" => (state, null),
            _ => (($"{Number(state.A) + 1}", $"{ask.Steps[0].Value}"), $"[{Number(state.A) + 1} {Argument(ask)}]"),
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Agrees_on_FIFO_queues(bool repeats) => Agrees(
        "fifo-queue",
        (random, i) => random.Next(2) == 0 ? new("dequeue", []) : new("enqueue", [new(0, repeats ? i % 3 : i)]),
        (state, ask) => ask.Steps is [var enqueue] ? (($"{state.A}{enqueue.Value}", ""), $"{enqueue.Value}")
            : state.A == "" ? (state, "nil")
            : ((state.A[1..], ""), state.A[..1]));

    private static void Agrees(string name, Func<Random, int, Ask> ask, Rule rule)
    {
        var (model, random, legal) = (new Model(rule), new Random(Cases.Seed), 0);
        for (var i = 0; i < Cases.Count; i++)
        {
            var (history, text) = Generate(random, name, ask, rule);
            if (history.Count == 0)
                continue;
            var read = HistoryText.Read(text, new() { Model = name });
            var (operations, isLegal) = (read.Operations.ToArray(), BruteForce.IsLinearizable(model, history));
            var context = $"RAFTKV_TEST_SEED={Cases.Seed}, case {i}, legal: {isLegal}\n{text}";
            Assert.True(isLegal == (HistoryText.Check(read).Verdict == Verdict.Linearizable), context);
            legal += isLegal ? 1 : 0;
            if (isLegal)
            {
                var order = Checker.Linearize(read.Model, operations)!;
                Assert.True(EvidenceVerifier.CheckOrder(read.Model, operations, order) is null, context);
                continue;
            }

            // Both lists are in the order of the calls, so the indexes of a core fit both.
            var core = Checker.Explain(read.Model, operations)!.Core.ToHashSet();
            Assert.True(Cores.IsCore(model, [.. history], core), context);
            Assert.True(
                core.All(one => !Cores.IsCore(model, [.. history], core.Except([one]).ToHashSet())), context);
        }

        // Both verdicts must be common. The margin allows for chance with few cases and a random seed.
        Assert.InRange(legal, Cases.Count / 5, Cases.Count * 19 / 20);
    }

    /// <summary>Runs operations in turn. Some of them continue from an older state, or from an invented one.</summary>
    private static (List<Operation<Ask, string>> History, string Text) Generate(
        Random random, string name, Func<Random, int, Ask> ask, Rule rule)
    {
        var (count, unknown) = (random.Next(2, 8), random.Next(3) * 20);
        var (wide, key) = (random.Next(1, 3 * count), random.Next(2) == 0);
        List<(string A, string B)> states = [("", "")];
        var history = new List<Operation<Ask, string>>();
        for (var i = 0; i < count; i++)
        {
            var asked = ask(random, i);
            var state = random.Next(6) switch
            {
                0 or 1 => states[random.Next(states.Count)],
                2 => rule(states[^1], ask(random, i + 1)).Next,
                _ => states[^1],
            };
            var (next, answer) = rule(state, asked);
            long call = 2 * ((2 * i) - random.Next(wide)), @return = (2 * ((2 * i) + random.Next(wide))) + 1;
            var isUnknown = random.Next(100) < unknown;
            if (isUnknown || answer is not null)
                history.Add(isUnknown ? new(i, asked, call) : new(i, asked, answer!, call, @return));
            if (!isUnknown || random.Next(2) == 0)
                states.Add(next);
        }

        history = [.. history.OrderBy(one => one.Call)];
        var events = history.Select(one => (Time: one.Call, Text: Event(one, "invoke", Invocation(name, one.Input))))
            .Concat(history.Where(one => one.Outcome.IsKnown)
                .Select(one => (Time: one.Return, Text: Event(one, "ok", one.Outcome.Value!))));
        return (history, string.Join('\n', events.OrderBy(one => one.Time).Select(one => one.Text)));

        string Event(Operation<Ask, string> one, string type, string value) =>
            $"{{:process {one.Client} :type :{type} :f :{one.Input.F} :value {(key ? $"[9 {value}]" : value)}}}";
    }

    private static string Invocation(string name, Ask ask) => name switch
    {
        "versioned-register" => $"[nil {Argument(ask)}]",
        "set" or "counter" or "fifo-queue" => Argument(ask),
        _ => Transaction(("", ""), ask, name == "list-append" ? ":append" : ":w", (_, _) => "", _ => "nil").Answer,
    };

    private static string Argument(Ask ask) => ask.Steps is not [var (expected, value)] ? "nil"
        : ask.F == "cas" ? $"[{expected} {value}]"
        : $"{value}";

    private static ((string A, string B) Next, string Answer) Transaction(
        (string A, string B) state, Ask ask, string write, Func<string, int, string> change, Func<string, string> show)
    {
        string[] values = [state.A, state.B];
        var answers = new List<string>();
        foreach (var (key, value) in ask.Steps)
        {
            answers.Add(value is null ? $"[:r {key} {show(values[key])}]" : $"[{write} {key} {value}]");
            values[key] = value is { } written ? change(values[key], written) : values[key];
        }

        return ((values[0], values[1]), $"[{string.Join(' ', answers)}]");
    }

    private static string Sorted(string set) => string.Join(' ', set.Trim().Split(' ').Order());

    private static int Number(string text) => int.TryParse(text, out var number) ? number : 0;

    /// <summary>The next state, and the value of the :ok. Null: the operation fails.</summary>
    private delegate ((string A, string B) Next, string? Answer) Rule((string A, string B) state, Ask ask);

    private readonly record struct Step(int Key, int? Value);

    private sealed record Ask(string F, Step[] Steps);

    private sealed class Model(Rule rule) : IModel<(string A, string B), Ask, string>
    {
        public (string A, string B) Initial => ("", "");

        public bool Step((string A, string B) state, Ask input, Outcome<string> outcome, out (string A, string B) next)
        {
            (next, var answer) = rule(state, input);
            return !outcome.IsKnown || outcome.Value == answer;
        }

        public bool IsReadOnly(Ask input, Outcome<string> outcome) =>
            input.F != "dequeue" && input.Steps.All(step => step.Value is null);
    }
}
