using RaftKv.Linearizability;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Timelines;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;
using KvHistory = RaftKv.Sim.ScenarioHistory<RaftKv.Linearizability.KvInput, RaftKv.Linearizability.KvOutput>;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A scenario records a history without a clock, and the run judges it.</summary>
public sealed class ScenarioHistoryTests
{
    [Fact]
    public void A_stale_read_in_the_tick_of_its_write_fails_the_seed_at_its_answer()
    {
        var result = OneClient(async (history, time) =>
        {
            await Task.Delay(Ms(1000), time);
            history.Call(KvInput.Put("x", "1")).Return(KvOutput.Done);
            var read = history.Call(KvInput.Get("x"));
            await Task.Delay(Ms(500), time);
            read.Return(KvOutput.Read(null));
            await Task.Delay(Ms(1000), time);
            history.Call(KvInput.Get("x")).Return(KvOutput.Read("never written"));
        }).Trace();

        Assert.Equal(("linearizability", Ms(1500).Ticks), (result.Property, result.FailedAtTicks));
        Assert.Matches(
            @"^linearizability: anna read nothing from x between 1\.0000001 s and 1\.5000000 s, .* anna put x",
            result.Violation);
        Assert.Equal(
            [("anna: put x = \"1\"", true), ("anna: read nothing from x", true)],
            Timeline.Of(result).Operations.Select(operation => (operation.Text, operation.IsWrong)));
    }

    [Fact]
    public void Clients_with_different_clocks_pass_on_a_correct_register()
    {
        var register = new ScenarioTest(run =>
        {
            string? value = null;
            var server = run.World.AddNode("server", async (node, _) =>
                node.Serve<KvInput>(input => new[] { value = input.Value ?? value }));
            var history = run.History(new KvModel());
            foreach (var client in run.World.AddNodes("client", 2))
            {
                run.Repeat("use", client, Ms(500), async (_, choose) =>
                {
                    var writes = choose.Choose("write", 2) == 1;
                    var input = writes ? KvInput.Put("x", $"{run.World.Now}") : KvInput.Get("x");
                    var call = history.Call(input);
                    if (await client.AskAsync<string?[]>(server, input, Ms(100)) is [var read])
                        call.Return(writes ? KvOutput.Done : KvOutput.Read(read));
                });
            }

            run.RunWithFaults(run.World.Nodes);
        })
        { Faults = FaultKinds.Clocks | FaultKinds.Partitions | FaultKinds.Pauses };

        Assert.Equal(ExitCode.Good, register.Sweep(20).ExitCode);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "linearizability")]
    public void A_call_without_a_return_may_take_effect_unless_it_is_discarded(bool discards, string? property)
    {
        var result = OneClient(async (history, _) =>
        {
            var write = history.Call(KvInput.Put("x", "1"));
            if (discards)
                write.Discard();
            history.Call(KvInput.Get("x")).Return(KvOutput.Read(null));
            history.Call(KvInput.Get("x")).Return(KvOutput.Read("1"));
        }).Trace();

        Assert.Equal(property, result.Property);
        Assert.Equal((3, discards ? 0 : 1), (result.Operations, result.UnknownOperations));
    }

    [Fact]
    public void A_sweep_in_which_no_call_returns_fails()
    {
        var (exitCode, output) = OneClient(async (history, _) => history.Call(KvInput.Get("x"))).Sweep(3);

        Assert.Equal(ExitCode.Violation, exitCode);
        Assert.Contains("3 seeds made \"a call of the history returns\" true", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_second_answer_to_a_call_is_refused()
    {
        var result = OneClient(async (history, _) =>
        {
            var call = history.Call(KvInput.Get("x"));
            call.Return(KvOutput.Read(null));
            call.Return(KvOutput.Read(null));
        }).Trace();

        Assert.Contains("can arrive twice, record only the first", result.Violation, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void Of_two_histories_the_one_with_the_earlier_impossible_answer_fails_the_seed(int first, int second)
    {
        var result = Calm(run =>
        {
            foreach (var seconds in new[] { first, second })
            {
                var history = run.History(new KvModel());
                var read = KvInput.Get($"k{seconds}");
                run.World.After(Ms(seconds * 1000), () => history.Call(read).Return(KvOutput.Read("?")));
            }

            run.World.RunFor(Ms(3000));
        }).Trace();

        Assert.Matches(@"the scenario read ""\?"" from k1 .*\(at 1\.0000000 s\)$", result.Violation);
    }

    [Fact]
    public void A_model_of_the_user_is_explained_with_the_names_of_hosts_or_in_other_words()
    {
        Assert.Matches("^linearizability: .*anna next = 0 .*bob next = 0 ", Tickets(_ => { }).Trace().Violation);
        Assert.StartsWith(
            "no ticket is sold twice: 2 calls",
            Tickets(history => history.ExplainWith("no ticket is sold twice", calls => $"{calls.Count} calls"))
                .Trace().Violation,
            StringComparison.Ordinal);

        static ScenarioTest Tickets(Action<ScenarioHistory<string, int>> prepare) => Calm(run =>
        {
            var history = run.History(new TicketModel());
            prepare(history);
            HistoryCall<string, int>? first = null;
            run.World.AddNode("anna", _ => first = history.Call("next"));
            run.World.AddNode("bob", _ =>
            {
                var second = history.Call("next");
                first!.Return(0);
                second.Return(0);
            });
            run.StartAll();
            run.World.RunFor(Ms(1));
        });
    }

    [Fact]
    public void An_operation_that_times_out_is_not_shown_as_done()
    {
        var result = Calm(run =>
        {
            var history = run.History(new KvModel());
            var client = run.World.AddNode("anna", _ => { });
            run.Repeat("write", client, Ms(5000), async (platform, _) =>
            {
                await Task.Delay(Ms(1), platform.Time);
                history.Call(KvInput.Put("x", "1"));
            });
            run.RunWithFaults(client);
        }).Trace();

        Assert.DoesNotContain(result.Trace, line => line.Text.StartsWith("done", StringComparison.Ordinal));
        Assert.Equal(
            [("anna: put x = \"1\"", "waits")],
            Timeline.Of(result).Operations.Select(operation => (operation.Text, operation.Outcome)).Distinct());
    }

    private static ScenarioTest OneClient(Func<KvHistory, TimeProvider, Task> client) => Calm(run =>
    {
        var history = run.History(new KvModel());
        run.World.AddNode("anna", (_, platform) => client(history, platform.Time)).Start();
        run.World.RunFor(Ms(5000));
    });

    private sealed class TicketModel : IModel<int, string, int>
    {
        public int Initial => 0;

        public bool Step(int state, string input, Outcome<int> outcome, out int next)
        {
            next = state + 1;
            return !outcome.IsKnown || outcome.Value == state;
        }
    }
}
