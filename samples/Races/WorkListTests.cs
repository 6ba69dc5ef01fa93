using System.Collections.Concurrent;
using RaftKv.Linearizability;
using Xunit;

namespace Samples;

public sealed class WorkList
{
    private readonly ConcurrentQueue<string> _jobs = new();

    public void Add(string job) => _jobs.Enqueue(job);

    // The mistake: two threads can see the same job before one of them removes it.
    public string? Take() => _jobs.TryPeek(out var job) && _jobs.TryDequeue(out _) ? job : null;
}

public sealed class WorkListTests(ITestOutputHelper output)
{
    [Fact]
    public void TwoThreadsCanTakeTheSameJob()
    {
        Explanation? race = null;
        for (var round = 0; round < 1000 && race is null; round++)
            race = Checker.Explain(QueueModel.Fifo, RecordFourThreads());

        Assert.NotNull(race);
        output.WriteLine(race.Sentence);
    }

    private static IReadOnlyList<Operation<KvInput, KvOutput>> RecordFourThreads()
    {
        var list = new WorkList();
        var recorder = new HistoryRecorder<KvInput, KvOutput>();
        var threads = Enumerable.Range(0, 4).Select(client => new Thread(() => Work(client))).ToList();
        threads.ForEach(thread => thread.Start());
        threads.ForEach(thread => thread.Join());
        return recorder.ToHistory();

        void Work(int client)
        {
            for (var number = 0; number < 10_000; number++)
            {
                var job = $"job{client}.{number}";
                recorder.Record(client, QueueModel.Enqueue(job), () =>
                {
                    list.Add(job);
                    return KvOutput.Done;
                });
                recorder.Record(client, QueueModel.Dequeue(), () => QueueModel.Dequeued(list.Take()));
            }
        }
    }
}
