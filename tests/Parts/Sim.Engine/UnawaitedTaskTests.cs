using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>An exception fails the seed if it ends a task, and nobody looks at that task.</summary>
public sealed class UnawaitedTaskTests
{
    private const string Failure =
        "no unhandled exception: a task that nobody awaits has thrown FormatException: broken";

    private static readonly Dictionary<string, Func<SimNode, Task>> _slips = new()
    {
        ["dropped"] = async node => _ = ThrowAsync(node, 5),
        ["before its first await"] = async node =>
        {
            await Task.Delay(Ms(5), node.Time);
            _ = ThrowAsync(node, 0);
        },
        ["a ValueTask"] = async node => _ = ThrowAsValueAsync(node).AsTask(),
        ["held by a handler"] = async node =>
        {
            var loop = ThrowAsync(node, 5);
            node.On<string>(async (_, _) => await loop);
        },
        ["held by a suspended method"] = async node =>
        {
            var loop = ThrowAsync(node, 5);
            await Task.Delay(Ms(1_000_000), node.Time);
            await loop;
        },
        ["beside an endless loop"] = node => Task.WhenAll(ThrowAsync(node, 5), Task.Delay(Ms(1_000_000), node.Time)),
        ["awaited by a dropped task"] = async node => _ = RethrowAsync(ThrowAsync(node, 5)),
        ["just before a crash"] = async node =>
        {
            _ = ThrowAsync(node, 5);
            await Task.Delay(Ms(6), node.Time);
            node.Crash(isPowerLoss: false);
        },
    };

    private static readonly Dictionary<string, Func<SimNode, Task>> _idioms = new()
    {
        ["caught"] = node => CatchAsync(ThrowAsync(node, 5)),
        ["awaited much later"] = node => AwaitLateAsync(node, 15_000),
        ["the second of WhenAll"] = node => CatchAsync(Task.WhenAll(ThrowAsync(node, 5), ThrowAsync(node, 9))),
        ["read"] = async node => _ = (await Task.WhenAny(ThrowAsync(node, 5))).Exception,
        ["read, and kept"] = async node =>
        {
            var task = await Task.WhenAny(ThrowAsync(node, 5));
            var error = task.Exception;
            node.Serve<string>(_ => (task, error));
        },
        ["suppressed"] = async node => await ThrowAsync(node, 5)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext),
        ["cancelled"] = async node => _ = RethrowAsync(Task.FromCanceled(new CancellationToken(canceled: true))),
        ["a crash before the await"] = async node =>
        {
            _ = AwaitLateAsync(node, 1000);
            await Task.Delay(Ms(500), node.Time);
            node.Crash(isPowerLoss: false);
        },
        ["the end of the run before the await"] = async node =>
        {
            await Task.Delay(Ms(19_000), node.Time);
            await AwaitLateAsync(node, 2000);
        },
        ["a long pause before the await"] = async node =>
        {
            _ = AwaitLateAsync(node, 1000);
            await Task.Delay(Ms(500), node.Time);
            node.Pause();
        },
    };

    public static TheoryData<string> Slips => [.. _slips.Keys];

    public static TheoryData<string> Idioms => [.. _idioms.Keys];

    [Theory]
    [MemberData(nameof(Slips))]
    public void A_lost_exception_fails_the_seed_at_its_moment_whatever_the_collector_does(string slip)
    {
        var (quiet, collected) = (Run(_slips[slip], collects: false), Run(_slips[slip], collects: true));

        Assert.Equal($"{Failure} (at 0.0050000 s on a)", quiet.Violation);
        Assert.Contains(nameof(ThrowAsync), quiet.Exception, StringComparison.Ordinal);
        Assert.Equal((quiet.Violation, quiet.TraceHash), (collected.Violation, collected.TraceHash));
    }

    [Theory]
    [MemberData(nameof(Idioms))]
    public void An_exception_that_code_sees_or_would_see_is_no_failure(string idiom)
    {
        Assert.Null(Run(_idioms[idiom], collects: false).Violation);
        Assert.Null(Run(_idioms[idiom], collects: true).Violation);
    }

    [Fact]
    public void Only_an_exception_that_a_task_has_taken_costs_a_collection()
    {
        var caught = Assert.Throws<FormatException>(void () => throw new FormatException());
        Assert.False(TaskInternals.WasCaptured(caught));

        Assert.True(TaskInternals.WasCaptured(ThrowAsync(node: null!, 0).Exception!.InnerException!));
    }

    [Fact]
    public void The_exception_replaces_the_later_failure_that_it_has_caused()
    {
        var result = Calm(run =>
        {
            run.RunWithFaults(run.World.AddNode("a", async (node, _) => DropTask(node)));
            run.Eventually("the loop works", Ms(100), () => false);
        }).Trace();

        Assert.StartsWith(Failure, result.Violation, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_injected_disk_error_fails_no_seed_but_is_named_in_another_failure(bool fails)
    {
        var result = Calm(run =>
        {
            var node = run.World.AddNode("a", platform => _ = ListAsync(platform));
            node.DiskFaults.NextNameOperationFails = true;
            run.RunWithFaults(node);
            run.Eventually("the loop works", Ms(100), () => !fails);
        }).Trace();

        Assert.Matches(
            fails ? "^the loop works: .*; before that, on a .* nobody awaits .*injected" : "^$", $"{result.Violation}");

        static async Task ListAsync(NodePlatform platform) => await platform.Disk.ListAsync();
    }

    [Fact]
    public void A_world_without_a_scenario_fails_for_a_dropped_task_but_not_for_one_that_its_caller_holds()
    {
        var world = new SimWorld(1);
        Task? held = null;
        var node = world.AddNode("a", async (self, _) => held = ThrowAsync(self, 5));
        node.Start();
        world.RunToEnd();
        Assert.Null(world.Failure);
        Assert.IsType<FormatException>(held!.Exception!.InnerException);

        node.Post(() => DropTask(node));
        world.RunToEnd();

        Assert.StartsWith(Failure, $"{world.Failure}", StringComparison.Ordinal);
    }

    [Fact]
    public void The_exception_of_a_ValueTask_handler_is_one_of_the_node()
    {
        var result = Run(async node =>
        {
            node.On<string>((_, _) => ThrowAsValueAsync(node));
            node.Send(node, "go");
        }, collects: false);

        Assert.StartsWith("no unhandled exception: broken", result.Violation, StringComparison.Ordinal);
    }

    private static SeedResult Run(Func<SimNode, Task> program, bool collects) => Calm(run =>
    {
        foreach (var at in (int[])[4, 7, 700, 19_500])
        {
            run.World.After(Ms(at), () =>
            {
                if (!collects)
                    return;
                GC.Collect();
                GC.WaitForPendingFinalizers();
            });
        }

        run.World.AddNode("a", (node, _) => program(node)).Start();
        run.World.RunFor(Ms(20_000));
    }).Trace();

    private static void DropTask(SimNode node) => _ = ThrowAsync(node, 5);

    private static async Task ThrowAsync(SimNode node, int afterMs)
    {
        if (afterMs > 0)
            await Task.Delay(Ms(afterMs), node.Time);
        throw new FormatException("broken");
    }

    private static async ValueTask ThrowAsValueAsync(SimNode node) => await ThrowAsync(node, 5);

    private static async Task RethrowAsync(Task task) => await task;

    private static async Task AwaitLateAsync(SimNode node, int afterMs)
    {
        var task = ThrowAsync(node, 5);
        await Task.Delay(Ms(afterMs), node.Time);
        await CatchAsync(task);
    }

    private static async Task CatchAsync(Task task)
    {
        try
        {
            await task;
        }
        catch (FormatException)
        {
            return;
        }

        throw new InvalidOperationException("The task has not failed.");
    }
}
