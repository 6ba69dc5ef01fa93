using RaftKv.Linearizability.Formats;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Online;
using RaftKv.Linearizability.Tests.Formats;
using RaftKv.Linearizability.Tests.Search;
using Xunit;

#pragma warning disable CS0618

namespace RaftKv.Linearizability.Tests.Compatibility;

/// <summary>Code that was written against version 0.1.0 compiles, and gets the same answers.</summary>
public sealed class Version01Tests
{
    [Theory]
    [InlineData(false, Verdict.Linearizable)]
    [InlineData(true, Verdict.Illegal)]
    public void A_model_that_touches_a_PartFinder_is_split_as_it_says(bool touchesAll, Verdict expected)
    {
        Operation<(string, int), int>[] history = [new(1, ("a", 1), 1, 0, 1), new(1, ("b", 1), 1, 2, 3)];
        Assert.Equal(expected, Checker.Check(new Counters(touchesAll), history, Budget.Unlimited).Verdict);
        Assert.Equal(expected, Checker.Check(new Counters(touchesAll), history, null).Verdict);
    }

    [Fact]
    public void A_register_agrees_with_brute_force()
    {
        var model = new RegisterModel<int>();
        Cases.ForAll(
            random => RandomHistory.Of(
                random,
                model,
                (_, _) => new RegisterInput<int>((RegisterKind)random.Next(3), random.Next(3), random.Next(3)),
                (_, state, input) => new RegisterOutput<int>(state, state == input.Expected)),
            history => Assert.Equal(
                BruteForce.IsLinearizable(model, history),
                Checker.Check(model, history).Verdict == Verdict.Linearizable));
    }

    [Theory]
    [InlineData("1", Verdict.Linearizable)]
    [InlineData("0", Verdict.Illegal)]
    public void A_transaction_on_registers_is_atomic(string y, Verdict expected)
    {
        Operation<Transaction, ValueList<string?>>[] history =
        [
            new(1, new(new(new RegisterAccess("x", true, "1"), new("y", true, "1"))), 0),
            new(2, new(new(new RegisterAccess("x", false), new("y", false))), new("1", y), 1, 2),
        ];
        Assert.Equal(expected, Checker.Check(new MultiRegisterModel("0"), history).Verdict);
    }

    [Fact]
    public void A_mutex_is_checked_and_written()
    {
        Operation<MutexInput, bool>[] history =
            [new(1, MutexInput.Acquire, true, 0, 1), new(2, MutexInput.Acquire, true, 2, 3)];
        var model = new MutexModel();
        Assert.Equal(Verdict.Linearizable, Checker.Check(model, history[..1]).Verdict);
        Assert.True(Verifier.CheckCore(model, history, Checker.Explain(model, history, null)!.Core, from: null));
        var file = new MemoryStream();
        EdnHistoryWriter.Write(history, file);
        Assert.Equal(Verdict.Illegal, HistoryText.Read(file.ToArray()).Check().Verdict);
    }

    [Fact]
    public void An_online_checker_reports_the_first_impossible_answer()
    {
        var online = new OnlineChecker<KvState, KvInput, KvOutput>(new KvModel());
        var recorder = new HistoryRecorder<KvInput, KvOutput>(online);
        recorder.Discard(recorder.Call(1, KvInput.Put("x", "2"), 0));
        recorder.Lose(recorder.Call(1, KvInput.CompareAndSet("x", null, "1"), 1));
        recorder.Return(recorder.Call(2, KvInput.Scan("", null), 2), KvOutput.Scanned(KvItem.Of("x", "1")), 3);
        Assert.False(online.IsIllegal);
        recorder.Return(recorder.Call(2, KvInput.Get("x"), 4), KvOutput.Read("2"), 5);
        Assert.Equal((true, true, 8L), (online.IsIllegal, online.IsComplete, online.Events));
        recorder.Clear();
        Assert.Empty(recorder.ToHistory());
    }

    [Fact]
    public void A_recorded_history_checks_itself()
    {
        var history = HistoryText.Read("""
            {"format":"kv-history-1","model":"kv","ops":3}
            {"c":1,"f":"put","k":"a","v":"1","t":[0,1]}
            {"c":2,"f":"get","k":"a","o":null,"t":[2,3]}
            {"c":3,"f":"delete","k":"a","t":[4,null]}
            """);
        Assert.Equal((3, 1), (history.Count, history.UnknownCount));
        Assert.Equal(new RecordedOperation(3, "delete a", 4, null), history[2]);
        Assert.Equal((Verdict.Illegal, 4L), history.CheckOnline());
        Assert.Equal(3, history.FirstImpossibleReturn());
        Assert.True(history.VerifyCore(history.Explain()!));
        Assert.Null(history.Linearize());
        Assert.NotNull(history.VerifyOrder([0, 1]));
        Assert.Same(history.Operations, ((RecordedHistory<KvState, KvInput, KvOutput>)history).Operations);
    }

    [Fact]
    public void A_state_has_its_old_name()
    {
        var model = new KvModel();
        KvState state = model.Initial;
        KvModel.Apply(state, new KvInput(KvKind.CompareAndSet, "a", Value: "1"), out state);
        Assert.True(model.Step(state, KvInput.Append("a", "2"), default, out state));
        Assert.Equal("12", state["a"]);
    }

    private sealed class Counters(bool touchesAll) : IModel<int, (string Name, int Add), int>
    {
        public int Initial => 0;

        public bool Step(int state, (string Name, int Add) input, Outcome<int> outcome, out int next) =>
            (next = state + input.Add) == outcome.Value || !outcome.IsKnown;

        public void Touch((string Name, int Add) input, PartFinder parts)
        {
            parts.Touch(input.Name);
            if (touchesAll)
                parts.TouchAll();
        }
    }
}
