using System.Threading.Channels;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.World;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>.NET's own asynchronous types use the thread pool inside. A scenario runs those steps in order.</summary>
public sealed class AsyncTypeTests
{
    /// <summary>Each waits for something that happens after 5 ms.</summary>
    private static readonly Dictionary<string, Func<SimNode, Task>> _idioms = new()
    {
        ["ReadAllAsync"] = async node =>
        {
            var channel = Channel.CreateUnbounded<int>();
            Later(node, () => channel.Writer.TryWrite(1));
            await foreach (var _ in channel.Reader.ReadAllAsync())
                break;
        },
        ["a bounded channel"] = async node =>
        {
            var channel = Channel.CreateBounded<int>(1);
            Later(node, async () =>
            {
                for (var item = 0; item < 5; item++)
                    await channel.Writer.WriteAsync(item);
                channel.Writer.Complete();
            });
            Assert.Equal([0, 1, 2, 3, 4], await channel.Reader.ReadAllAsync().ToListAsync());
            await channel.Reader.Completion;
        },
        ["a cancelled ReadAllAsync"] = async node =>
        {
            using var limit = new CancellationTokenSource(Ms(5), node.Time);
            var items = Channel.CreateUnbounded<int>().Reader.ReadAllAsync(limit.Token);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await items.CountAsync());
        },
        ["a channel in WhenAny"] = async node =>
        {
            var channel = Channel.CreateUnbounded<int>();
            Later(node, () => channel.Writer.TryWrite(1));
            await Task.WhenAny(channel.Reader.ReadAsync().AsTask(), Task.Delay(Ms(50), node.Time));
        },
        ["a channel of delegates"] = async node =>
        {
            var channel = Channel.CreateUnbounded<Action>();
            Later(node, () => channel.Writer.TryWrite(() => { }));
            (await channel.Reader.ReadAsync().AsTask())();
        },
        ["a read that is awaited after its write"] = async node =>
        {
            await Task.Delay(Ms(5), node.Time);
            var channel = Channel.CreateUnbounded<int>();
            var read = channel.Reader.ReadAsync();
            channel.Writer.TryWrite(1);
            await read;
        },
        ["a semaphore with a token"] = async node =>
        {
            using var gate = new SemaphoreSlim(0);
            using var limit = new CancellationTokenSource(Ms(50), node.Time);
            Later(node, () => gate.Release());
            await gate.WaitAsync(limit.Token);
        },
        ["a cancelled semaphore"] = async node =>
        {
            using var gate = new SemaphoreSlim(0);
            using var limit = new CancellationTokenSource(Ms(5), node.Time);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => gate.WaitAsync(limit.Token));
        },
        ["WhenEach"] = async node =>
        {
            await foreach (var _ in Task.WhenEach(Task.Delay(Ms(2), node.Time), Task.Delay(Ms(5), node.Time)))
                await Task.Yield();
        },
        ["WhenAny"] = node => Task.WhenAny(Source(node), Task.Delay(Ms(50), node.Time)),
        ["WhenAll"] = node => Task.WhenAll(Source(node), Source(node)),
        ["WaitAsync"] = node => Source(node).WaitAsync(Ms(50), node.Time),
        ["CancelAsync"] = async node =>
        {
            using var stop = new CancellationTokenSource();
            var wait = Task.Delay(Ms(50), node.Time, stop.Token);
            await Task.Delay(Ms(5), node.Time);
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => wait);
        },
    };

    /// <summary>Each continues on the pool after 5 ms, and does nothing there that the world could see.</summary>
    private static readonly Dictionary<string, Func<SimNode, Task>> _escapes = new()
    {
        ["a delay"] = async node => await Task.Delay(Ms(5), node.Time).ConfigureAwait(false),
        ["a completion source"] = async node => await Source(node).ConfigureAwait(false),
        ["ReadAsync"] = async node => await Filled(node).ReadAsync().ConfigureAwait(false),
        ["ReadAsync with a token"] = async node =>
        {
            using var limit = new CancellationTokenSource(Ms(50), node.Time);
            await Filled(node).ReadAsync(limit.Token).ConfigureAwait(false);
        },
        ["ReadAsync as a task"] = async node => await Filled(node).ReadAsync().AsTask().ConfigureAwait(false),
        ["WaitToReadAsync"] = async node => await Filled(node).WaitToReadAsync().ConfigureAwait(false),
        ["ReadAllAsync"] = async node =>
        {
            await foreach (var _ in Filled(node).ReadAllAsync().ConfigureAwait(false))
                break;
        },
        ["a query of a channel"] = async node => await Filled(node).ReadAllAsync().FirstAsync().ConfigureAwait(false),
        ["a semaphore"] = async node =>
        {
            using var gate = new SemaphoreSlim(0);
            using var limit = new CancellationTokenSource(Ms(50), node.Time);
            Later(node, () => gate.Release());
            await gate.WaitAsync(limit.Token).ConfigureAwait(false);
        },
    };

    public static TheoryData<string> Escapes => [.. _escapes.Keys];

    public static TheoryData<string> Idioms => [.. _idioms.Keys];

    [Theory]
    [MemberData(nameof(Idioms))]
    public void An_idiom_ends_on_its_loop_and_at_its_moment(string idiom)
    {
        (TimeSpan, bool)? end = null;

        var result = Calm(run => run.RunWithFaults(run.World.AddNode("a", async (node, platform) =>
        {
            await _idioms[idiom](node);
            end = (run.World.Now, platform.Loop.IsCurrent);
        }))).Trace();

        Assert.Null(result.Violation);
        Assert.Equal((Ms(5), true), end);
    }

    [Fact]
    public void All_idioms_give_the_same_runs_under_faults_and_beside_other_worlds()
    {
        var test = new ScenarioTest(run =>
        {
            var nodes = run.World.AddNodes("n", 2);
            foreach (var node in nodes)
            {
                run.Repeat("work", node, Ms(1000), (_, choose) =>
                    _idioms.Values.ElementAt(choose.Choose("idiom", _idioms.Count))(node));
            }

            run.RunWithFaults(nodes);
        });

        Assert.Equal(Digest(jobs: 1), Digest(jobs: 4));

        string Digest(int jobs)
        {
            var sweep = new Sweep(() => new LocalRunner(test.ScheduleOf), new(1, 20), jobs, TimeSpan.MaxValue);
            sweep.Run(progress: null);
            Assert.Empty(sweep.Result.Findings);
            return sweep.Result.Hash;
        }
    }

    [Fact]
    public void The_failure_names_the_method_that_leaves_its_loop()
    {
        var result = Calm(run => run.RunWithFaults(run.World.AddNode("a", (node, _) => LeaveAsync(node)))).Trace();

        Assert.StartsWith(
            "determinism: AsyncTypeTests.LeaveAsync would run on the thread pool.", result.Violation,
            StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Escapes))]
    public void ConfigureAwait_false_fails_the_seed_after(string wait)
    {
        var result = Calm(run => run.RunWithFaults(run.World.AddNode("a", (node, _) => _escapes[wait](node)))).Trace();

        Assert.Matches(
            @"(?s)^determinism: a lambda in AsyncTypeTests\S* would run on the thread pool.*\(at 0\.0050000 s on a\)$",
            result.Violation);
    }

    private static ChannelReader<int> Filled(SimNode node)
    {
        var channel = Channel.CreateUnbounded<int>();
        Later(node, () => channel.Writer.TryWrite(1));
        return channel.Reader;
    }

    private static async Task LeaveAsync(SimNode node) => await Task.Delay(Ms(5), node.Time).ConfigureAwait(false);

    private static Task Source(SimNode node)
    {
        var source = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Later(node, source.SetResult);
        return source.Task;
    }

    private static async void Later(SimNode node, Action action)
    {
        await Task.Delay(Ms(5), node.Time);
        action();
    }
}
