using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim.Engine.Programs;

public sealed class FaultScriptTests
{
    [Theory]
    [InlineData("COMMIT", "COMMIT", true)]
    [InlineData("BEGIN ISOLATION LEVEL READ COMMITTED", "COMMIT", false)]
    [InlineData("READ COMMITTED; COMMIT", "COMMIT", true)]
    [InlineData("POST /charges?order=7", "POST /charges", true)]
    [InlineData("PUT /orders/17", "/orders/1", false)]
    [InlineData("PUT /orders/17", "PUT /orders/", true)]
    public void Only_whole_words_fit(string request, string words, bool fits) =>
        Assert.Equal(fits, RequestWords.Contains(request, words));

    [Theory]
    [InlineData("TLS: POST /v1/charges?order=105 {\"a\": 1; B}", "POST /v1/charges")]
    [InlineData("PUT /bookings/ab-019c-7 (40 bytes)", "PUT /bookings")]
    [InlineData("DISCARD ALL; INSERT INTO \"Outbox\" (\"Body\") VALUES ($1) [7]", "INSERT INTO \"Outbox\"")]
    [InlineData("UPDATE stock SET items = $1 [9]", "UPDATE stock SET items")]
    [InlineData("(9, apple)", "")]
    public void The_words_of_a_request_have_no_values(string request, string words) =>
        Assert.Equal(words, RequestWords.Of(request));

    [Fact]
    public void A_script_prints_its_own_source() => Assert.Equal(
        """ScriptedFault.DelayRequest(TimeSpan.FromSeconds(1.5), to: "db", containing: "\"A\"").From("b").Skip(2)""",
        $"{ScriptedFault.DelayRequest(TimeSpan.FromSeconds(1.5), to: "db", containing: "\"A\"").From("b").Skip(2)}");

    [Fact]
    public void A_script_that_names_no_host_of_its_system_is_refused()
    {
        var system = new ProgramOptions { Program = "a.dll", Nodes = 2, Client = "b.dll" };

        Assert.Null(ScriptedFault.CrashAtAnswer("node", "node2", "x").From("client").Script.ProblemIn(system));
        Assert.Matches(
            "^'client' cannot be the victim .* Use one of node, node1, node2.$",
            ScriptedFault.CrashAtAnswer("client", "node", "x").Script.ProblemIn(system));
        Assert.Throws<ArgumentException>(() => ScriptedFault.DelayAnswer(TimeSpan.Zero, "node", "x"));
    }

    [Theory]
    [InlineData("the same", "This script has caused the failure in the seeds 1 to 3")]
    [InlineData("another", "No single scripted fault")]
    [InlineData("never struck", "No single scripted fault")]
    public void A_script_is_shown_only_if_it_has_struck_and_violated_the_same_property(string outcome, string line)
    {
        var failure = SeedResult.Broken(7, "") with
        {
            Property = "the same",
            ScriptCandidates = ["""{"effect":"Lose","hitsAnswer":true,"to":"db","containing":"COMMIT"}"""],
        };
        var search = new ScriptSearch(new(), (system, _) => system.Script is not [var script]
            ? failure with { Verdict = SeedVerdict.Passed, Property = null }
            : failure with
            {
                Property = outcome == "another" ? outcome : failure.Property,
                Expectations = [new Expectation($"{script}", outcome == "never struck" ? outcome : null)],
            });

        Assert.StartsWith(line, search.Describe(failure, () => false)[0], StringComparison.Ordinal);
    }

    [LinuxFact]
    public void This_runtime_has_all_private_members_that_programs_need() =>
        Assert.Null(Record.Exception(RequiredMembers.Check));
}
