using System.Collections.Concurrent;
using Xunit;

namespace RaftKv.Linearizability.Tests;

public sealed class RecorderTests
{
    private static readonly KvInput _put = KvInput.Put("x", "1");

    [Fact]
    public void Threads_share_a_recorder_and_a_correct_object_passes()
    {
        var recorder = new HistoryRecorder<KvInput, KvOutput>();
        var queue = new ConcurrentQueue<string>();

        Parallel.For(0, 4, client =>
        {
            for (var i = 0; i < 10_000; i++)
            {
                var number = recorder.Call(client, QueueModel.Enqueue($"{client}.{i}"));
                queue.Enqueue($"{client}.{i}");
                recorder.Return(number, KvOutput.Done);
                recorder.Record(client, QueueModel.Dequeue(), Take);
            }
        });

        var history = recorder.ToHistory();
        Assert.Equal(80_000, history.Count(operation => operation.Outcome.IsKnown));
        Assert.Equal(Verdict.Linearizable, Checker.Check(QueueModel.Fifo, history).Verdict);

        KvOutput Take() => QueueModel.Dequeued(queue.TryDequeue(out var head) ? head : null);
    }

    [Fact]
    public void A_call_that_follows_a_return_is_not_concurrent_with_it()
    {
        var recorder = new HistoryRecorder<KvInput, KvOutput>();

        recorder.Record(1, _put, () => KvOutput.Done);
        Assert.Equal(new(KvOutput.Read(null)), recorder.Record(1, KvInput.Get("x"), () => KvOutput.Read(null)));

        Assert.Equal(Verdict.Illegal, Checker.Check(new KvModel(), recorder.ToHistory()).Verdict);
    }

    [Fact]
    public async Task An_exception_leaves_the_outcome_unknown_and_goes_on_unless_it_is_expected()
    {
        var recorder = new HistoryRecorder<KvInput, KvOutput> { IsExpected = failure => failure is TimeoutException };

        Assert.False(recorder.Record(1, _put, () => throw new TimeoutException()).IsKnown);
        Assert.False((await recorder.RecordAsync(1, _put, () => Fail(new TimeoutException()))).IsKnown);
        Assert.Throws<IOException>(() => recorder.Record(1, _put, () => throw new IOException()));
        await Assert.ThrowsAsync<IOException>(() => recorder.RecordAsync(1, _put, () => Fail(new IOException())));

        Assert.Equal([false, false, false, false], recorder.ToHistory().Select(one => one.Outcome.IsKnown));

        static Task<KvOutput> Fail(Exception failure) => Task.FromException<KvOutput>(failure);
    }

    [Fact]
    public void Events_with_and_without_times_cannot_be_mixed()
    {
        var recorder = new HistoryRecorder<KvInput, KvOutput>();
        var put = recorder.Call(1, _put, time: 100);

        Assert.Throws<InvalidOperationException>(() => recorder.Return(put, KvOutput.Done));
        Assert.Throws<InvalidOperationException>(() => recorder.Call(2, _put));

        recorder.Return(put, KvOutput.Done, time: 110);
        Assert.Equal(110, Assert.Single(recorder.ToHistory()).Return);
    }
}
