using RaftKv.Linearizability.Tests.Formats;
using Xunit;

namespace RaftKv.Linearizability.Tests;

/// <summary>The models of the command line, from C#.</summary>
public sealed class BuiltInModelTests
{
    private static readonly KvOutput _done = KvOutput.Done;

    [Fact]
    public void Only_a_FIFO_queue_must_hand_out_its_oldest_element()
    {
        var history = InTurn(
            (QueueModel.Enqueue("a\nb"), _done), (QueueModel.Enqueue(@"a\nb"), _done),
            (QueueModel.Enqueue("other", "second"), _done), (QueueModel.Dequeue(), QueueModel.Dequeued(@"a\nb")));

        Assert.Equal([@"dequeued a\nb"], Checker.Explain(QueueModel.Fifo, history)!.PossibleAnswers);
        Assert.Equal(Verdict.Linearizable, Checker.Check(QueueModel.Unordered, history).Verdict);
    }

    [Fact]
    public void A_set_must_show_each_element_in_any_order()
    {
        var history = InTurn(
            (SetModel.Read(), SetModel.Found([])), (SetModel.Add("a"), _done), (SetModel.Add("b"), _done),
            (SetModel.Read(), SetModel.Found(["b", "a"])), (SetModel.Read(), SetModel.Found(["b"])));

        Assert.Equal(Verdict.Linearizable, Checker.Check(SetModel.Growing, history[..^1]).Verdict);
        Assert.Equal([1, 4], Checker.Explain(SetModel.Growing, history)!.Core);
    }

    [Fact]
    public void A_counter_begins_with_its_initial_value()
    {
        var history = InTurn((CounterModel.Add(-3), _done), (CounterModel.Read(), CounterModel.Found(7)));

        Assert.Equal(Verdict.Linearizable, Checker.Check(CounterModel.StartingAt(10), history).Verdict);
        Assert.Equal(["read -3"], Checker.Explain(CounterModel.StartingAt(0), history)!.PossibleAnswers);
    }

    [Fact]
    public void A_lock_that_is_taken_cannot_be_acquired()
    {
        var history = InTurn(
            (LockModel.Acquire(), _done), (LockModel.Acquire(), KvOutput.Mismatch), (LockModel.Release(), _done),
            (LockModel.Acquire(), _done), (LockModel.Acquire(), _done));

        var explanation = Checker.Explain(LockModel.Exclusive, history)!;

        Assert.Equal(4, explanation.ImpossibleAnswer);
        Assert.Equal(["could not acquire mutex"], explanation.PossibleAnswers);
    }

    [Fact]
    public void A_request_or_an_answer_of_another_model_is_refused()
    {
        Refused(QueueModel.Fifo, KvInput.Append("queue", "a"), _done);
        Refused(QueueModel.Fifo, QueueModel.Dequeue(), KvOutput.Read("a"));
        Refused(QueueModel.Fifo, QueueModel.Dequeue(), _done);
        Refused(SetModel.Growing, CounterModel.Add(1), _done);
        Refused(CounterModel.StartingAt(0), KvInput.Put("x", "1"), _done);
        Refused(LockModel.Exclusive, KvInput.Get("x"), KvOutput.Read(null));

        static void Refused(KvModel model, KvInput input, KvOutput output) => Assert.Contains(
            "does not fit the model",
            Assert.Throws<ArgumentException>(() => Checker.Check(model, InTurn((input, output)))).Message);
    }

    [Fact]
    public void The_core_of_a_stale_list_has_the_append_that_it_lacks()
    {
        var history = HistoryText.Read("""
            {:process 0, :type :invoke, :f :txn, :value [[:append 7 1]]}
            {:process 0, :type :ok, :f :txn, :value [[:append 7 1]]}
            {:process 2, :type :invoke, :f :txn, :value [[:r 7 nil]]}
            {:process 2, :type :ok, :f :txn, :value [[:r 7 [1]]]}
            {:process 1, :type :invoke, :f :txn, :value [[:r 7 nil]]}
            {:process 1, :type :ok, :f :txn, :value [[:r 7 []]]}
            """);

        Assert.Equal([0, 2], Checker.Explain(history.Model, history.Operations)!.Core);
    }

    [Fact]
    public void An_append_without_an_answer_is_named_beside_the_two_reads()
    {
        var history = HistoryText.Read("""
            {:process 0, :type :invoke, :f :txn, :value [[:append 7 1]]}
            {:process 2, :type :invoke, :f :txn, :value [[:r 7 nil]]}
            {:process 2, :type :ok, :f :txn, :value [[:r 7 [1]]]}
            {:process 1, :type :invoke, :f :txn, :value [[:r 7 nil]]}
            {:process 1, :type :ok, :f :txn, :value [[:r 7 []]]}
            """);

        var explanation = Checker.Explain(history.Model, history.Operations)!;

        Assert.Equal([0, 1, 2], explanation.Excerpt);
        Assert.Contains("lacks that client 0 appended 1 to 7", explanation.Sentence);
    }

    private static Operation<KvInput, KvOutput>[] InTurn(params (KvInput Input, KvOutput Output)[] calls) =>
        [.. calls.Select((call, at) => new Operation<KvInput, KvOutput>(1, call.Input, call.Output, 2 * at, 2 * at))];
}
