using RaftKv.Linearizability;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A sweep fails if some kind of work has never succeeded. A few seeds cannot tell that.</summary>
public sealed class UnansweredTests
{
    [Theory]
    [InlineData("no handler", "server serves Get", "never calls Serve<Get>")]
    [InlineData("wrong reply", "a reply to Get has the type Got", "returns Int32")]
    [InlineData("Send", "server handles Get", "has only Serve<Get>")]
    [InlineData("no Return", "a call of the kind Get returns", "call Return")]
    [InlineData("hangs", "the operation \"ping\" ends", "never completes")]
    public void A_slip_fails_a_sweep_with_its_cause_unless_the_scenario_means_it(
        string slip, string property, string cause)
    {
        var failure = Assert.Throws<ScenarioException>(() => Register(slip).Run(1, ExpectationCount.FewestSeeds));

        Assert.Equal((null, property), (failure.Seed, failure.Property));
        Assert.Contains(cause, failure.Message.Split('\n')[0], StringComparison.Ordinal);
        Assert.Equal(ExitCode.Good, Register(slip).Sweep(ExpectationCount.FewestSeeds - 1).ExitCode);
        Assert.Equal(ExitCode.Good, Register(slip, isMeant: true).Sweep(ExpectationCount.FewestSeeds).ExitCode);
    }

    [Theory]
    [InlineData("late handler")]
    [InlineData("refusals")]
    public void Requests_that_only_sometimes_get_no_answer_are_no_slip(string habit) =>
        Assert.Equal(ExitCode.Good, Register(habit).Sweep(40).ExitCode);

    [Theory]
    [InlineData("", null)]
    [InlineData("ignored", "Got is sent, but no node has On<Got>")]
    [InlineData("client", "no host with a program, such as server, has ever crashed")]
    [InlineData("writes", "the history has only writes")]
    [InlineData("late", "\"sound\" was only checked at the end")]
    public void A_slip_that_a_correct_test_may_have_gets_one_warning(string slip, string? warning)
    {
        var (exitCode, output) = Calm(run =>
        {
            var server = run.World.AddNode("server", async (node, _) => node.On<Get>((_, _) => { }));
            var (client, history) = (run.World.AddNodes("client", 1)[0], run.History(new KvModel(initial: "0")));
            run.Repeat("work", client, Ms(1000), async (_, _) =>
            {
                client.Send(server, slip == "ignored" ? new Got() : new Get());
                history.Call(KvInput.Put("x", "0")).Return(KvOutput.Done);
                if (slip != "writes")
                    history.Call(KvInput.Get("x")).Return(KvOutput.Read("0"));
            });
            if (slip != "late")
                run.Always("sound", () => true);
            run.RunWithFaults(slip == "client" ? client : server);
            run.Always("sound", () => true);
        }).Sweep(ExpectationCount.FewestSeeds);

        Assert.Equal(ExitCode.Good, exitCode);
        var warnings = output.Split('\n').Where(line => line.StartsWith("Warning", StringComparison.Ordinal)).ToArray();
        Assert.Equal(warning is null ? 0 : 1, warnings.Length);
        Assert.All(warnings, line => Assert.Contains(warning!, line, StringComparison.Ordinal));
    }

    [Fact]
    public void Shards_are_judged_together()
    {
        var shards = Enumerable.Range(0, 2)
            .Select(shard => Register("no handler").Sweep(30, "--shard", $"{shard}/2", "--json")).ToArray();

        var merged = SweepResult.Merge([.. SweepResult.In(shards.SelectMany(shard => shard.Output.Split('\n')))]);

        Assert.All(shards, shard => Assert.Equal(ExitCode.Good, shard.ExitCode));
        Assert.StartsWith("FAILED: server serves Get: ", SweepReport.Verdict(merged), StringComparison.Ordinal);
    }

    /// <summary>One operation makes both kinds of calls, so its name does not tell them apart.</summary>
    private static ScenarioTest Register(string slip, bool isMeant = false) => new(run =>
    {
        var server = run.World.AddNode("server", async (node, _) =>
        {
            await Task.Delay(Ms(slip == "late handler" ? 3000 : 0), node.Time);
            if (slip != "no handler")
                node.Serve<Get>(_ => slip == "wrong reply" || (slip == "refusals" && run.Seed < 35) ? 0 : new Got());
        });
        var (client, history) = (run.World.AddNodes("client", 1)[0], run.History(new KvModel(initial: "0")));
        run.Repeat("ping", client, Ms(1000), (_, _) => Task.Delay(Ms(slip == "hangs" ? -1 : 1), client.Time));
        run.Repeat("work", client, Ms(1000), async (_, _) =>
        {
            history.Call(KvInput.Put("x", "0")).Return(KvOutput.Done);
            var call = history.Call(KvInput.Get("x"));
            if (slip == "Send")
                client.Send(server, new Get());
            if (await client.AskAsync<Got>(server, new Get(), Ms(300)) is not null && slip != "no Return")
                call.Return(KvOutput.Read("0"));
        });
        if (isMeant)
        {
            run.AllowUnanswered<Get>();
            run.AllowUnanswered("Get");
            run.AllowUnanswered("ping");
        }

        run.RunWithFaults(server);
    })
    { Faults = FaultKinds.Crashes, Print = _ => { } };

    private sealed record Get;

    private sealed record Got;
}
