using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The queries that wait for a class's worker have bounded memory, and run only for their callers.</summary>
public sealed class QueuedQueryTests
{
    private const long MemoryBytes = 10_000_000;
    private const int ArgumentBytes = 100_000;

    private static int _runs;

    [Fact]
    public void Queries_with_long_arguments_keep_to_their_share_and_each_runs_once() => Run(20, async lab =>
    {
        var memory = lab.Cluster.Leader.Node.Memory;
        var mostBytes = 0L;
        lab.Rig.World.Scheduler.CallbackEnded += _ =>
            mostBytes = Math.Max(mostBytes, memory.BytesOf(MemoryUse.Requests));

        var results = await Task.WhenAll(Search(lab.Clerk, callers: 60, ArgumentBytes, default));

        Assert.All(results, length => Assert.Equal(ArgumentBytes, length));
        Assert.Equal(60, _runs);
        Assert.InRange(mostBytes, ArgumentBytes, memory.ShareOf(MemoryUse.Requests));
        Assert.Equal(0, memory.BytesOf(MemoryUse.Requests));
    });

    [Fact]
    public void A_slow_query_sends_its_arguments_once() => Run(5_000, async lab =>
    {
        var wire = lab.Rig.World.Network.Link(lab.Rig.Host.Index, lab.Rig.Host.Index).Wire =
            new(lab.Rig.World.Scheduler);

        await Task.WhenAll(Search(lab.Clerk, callers: 1, ArgumentBytes, default));

        Assert.InRange(wire.Bytes, ArgumentBytes, 2 * ArgumentBytes);
    });

    [Fact]
    public void Queries_whose_callers_have_given_up_do_not_run() => Run(100_000, async lab =>
    {
        using var giveUp = new CancellationTokenSource();
        var calls = Search(lab.Clerk, callers: 200, bytes: 1_000, giveUp.Token);
        await lab.Rig.SleepAsync(10 * Rig.Moment);

        giveUp.Cancel();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(calls));
        await lab.Rig.SleepAsync(TimeSpan.FromHours(1));
        Assert.InRange(_runs, 1, 20);
        Assert.Equal(0, lab.Cluster.Leader.Node.Memory.BytesOf(MemoryUse.Requests));
    });

    [Theory]
    [InlineData(400)]
    [InlineData(ArgumentBytes)]
    public void A_class_that_has_filled_the_memory_still_answers_all_queries(int bytes) => Run(1, async lab =>
    {
        foreach (var server in lab.Cluster.Servers)
            server.Node.Memory.Add(MemoryUse.Keys, MemoryBytes);

        var results = await Task.WhenAll(Search(lab.Clerk, callers: 5, bytes, default));

        Assert.All(results, length => Assert.Equal(bytes, length));
    });

    [Fact]
    public void Queries_with_short_arguments_do_not_wait_for_the_memory_of_long_ones() => Run(1, async lab =>
    {
        foreach (var server in lab.Cluster.Servers)
            server.Node.Memory.Add(MemoryUse.Requests, MemoryBytes);

        // The arguments are JSON, in which 180 bytes take 244, and 200 take 272.
        var shortQuery = Search(lab.Clerk, callers: 1, bytes: 180, default)[0];
        var longQuery = Search(lab.Clerk, callers: 1, bytes: 200, default)[0];
        await lab.Rig.SleepAsync(10 * Rig.Moment);

        Assert.True(shortQuery.IsCompleted);
        Assert.Equal(180, await shortQuery);
        Assert.False(longQuery.IsCompleted);
    });

    private static List<Task<int>> Search(Clerk clerk, int callers, int bytes, CancellationToken end)
    {
        var index = new ReplicatedClient<Index>(clerk);
        var text = new byte[bytes];
        return [.. Enumerable.Range(0, callers).Select(async _ => await index.CallAsync(i => i.Search(text), end))];
    }

    /// <summary>Runs a test in which the worker needs so many milliseconds for each job.</summary>
    private static void Run(int jobMs, Func<ClassLab, Task> test)
    {
        var jobTime = Rig.Ms(1);
        ClassLab.Run<Index>(
            async lab =>
            {
                await lab.Client<Index>().CallAsync(index => index.Touch());
                await lab.Client<Index>().CallAsync(index => index.Search(Array.Empty<byte>()));
                await lab.RestAsync();
                _runs = 0;
                jobTime = Rig.Ms(jobMs);
                await test(lab);
            },
            lab =>
            {
                lab.MemoryBytes = MemoryBytes;
                lab.Serving = new() { RunOnWorker = job => ClassLab.AfterAsync(lab.Rig, jobTime, job) };
            });
    }

    [ClassVersion(1)]
    private sealed class Index
    {
        private int _extra;

        public void Touch() => _extra = 0;

        [Query]
        public int Search(byte[] text)
        {
            _runs++;
            return text.Length + _extra;
        }
    }
}
