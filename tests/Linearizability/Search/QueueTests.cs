using RaftKv.Linearizability.Explanations;
using Xunit;

namespace RaftKv.Linearizability.Tests.Search;

/// <summary>FIFO queues with unique elements and timeouts are decided without a search.</summary>
public sealed class QueueTests
{
    private static readonly Budget _noSearch = new() { Steps = 100 };

    [Fact]
    public void The_pass_agrees_with_brute_force()
    {
        var (random, legal) = (new Random(Cases.Seed), 0);
        for (var i = 0; i < 10 * Cases.Count; i++)
        {
            var history = Run(random, random.Next(3, 11), random.Next(1, 60), random.Next(40), random.Next(6));
            var isLegal = BruteForce.IsLinearizable(QueueModel.Fifo, history);
            legal += isLegal ? 1 : 0;

            var result = Checker.Check(QueueModel.Fifo, history);

            var context = $"RAFTKV_TEST_SEED={Cases.Seed}, case {i}:\n{string.Join('\n', history)}";
            Assert.True(result.Verdict == (isLegal ? Verdict.Linearizable : Verdict.Illegal), context);
            Assert.True(result.Steps == 0, context);
        }

        Assert.InRange(legal, 2 * Cases.Count, 9 * Cases.Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_long_run_with_timeouts_gets_an_order(int seed)
    {
        var history = Run(new Random(seed), count: 100_000, width: 50, lostPercent: 1, mistakes: 0);

        Assert.NotNull(Checker.Linearize(QueueModel.Fifo, history, _noSearch));
    }

    [Fact]
    public void The_order_explains_every_answer()
    {
        for (var seed = 0; seed < 30; seed++)
        {
            var history = Run(new Random(seed), count: 1_000, width: 50, lostPercent: 5, mistakes: 0);
            var order = Checker.Linearize(QueueModel.Fifo, history, _noSearch)!;
            Assert.Null(EvidenceVerifier.CheckOrder(QueueModel.Fifo, history, order));
        }
    }

    /// <summary>A real queue. A mistake moves an operation to another time, and keeps its answer.</summary>
    private static Operation<KvInput, KvOutput>[] Run(
        Random random, int count, int width, int lostPercent, int mistakes)
    {
        var queue = new Queue<string>();
        var moved = Enumerable.Range(0, mistakes).Select(_ => random.Next(count)).ToHashSet();
        var history = new Operation<KvInput, KvOutput>[count];
        for (var i = 0; i < count; i++)
        {
            var moment = 10 * (moved.Contains(i) ? random.Next(count) : i);
            var (call, @return) = (moment - random.Next(width), moment + random.Next(width));
            var isLost = random.Next(100) < lostPercent;
            var acts = !isLost || random.Next(2) == 0;
            var (input, output) = (QueueModel.Enqueue($"{i}"), KvOutput.Done);
            if (random.Next(2) == 0)
                (input, output) = (QueueModel.Dequeue(), QueueModel.Dequeued(acts ? Take() : null));
            else if (acts)
                queue.Enqueue($"{i}");
            history[i] = isLost ? new(i, input, call) : new(i, input, output, call, @return);
        }

        return history;

        string? Take() => queue.TryDequeue(out var head) ? head : null;
    }
}
