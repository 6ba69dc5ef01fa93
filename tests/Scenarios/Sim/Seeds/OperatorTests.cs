using System.Text.RegularExpressions;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>The default sweep lets an operator work beside each kind of client.</summary>
public sealed class OperatorTests
{
    private const string Answer = "done  c2.";

    /// <summary>The operator's acts and the answers to the client c2, for each seed that a test has run.</summary>
    private static readonly Dictionary<ulong, string[]> _linesOfSeeds = [];

    [Theory]
    [InlineData(false, "the operator begins the backup")]
    [InlineData(false, "the operator adds node")]
    [InlineData(false, "the operator loses all nodes")]
    [InlineData(false, "the operator stops the cluster, and restores")]
    [InlineData(true, "the operator adds n")]
    public void The_clients_of_etcd_get_answers_after_an_act(bool usesEtcdFlags, string act) => RequireAnswerAfter(
        act, "Range(", drawn => drawn.Etcd is not null && drawn.Operator?.UsesEtcdFlags == usesEtcdFlags);

    [Fact]
    public void The_clients_of_etcd_get_answers_after_a_recovery_from_one_node() => RequireAnswerAfter(
        @"the operator loses all nodes but n\d, and .* with bump (1|by the clock)", "",
        drawn => drawn is { Etcd: not null, Nodes: > 1, Operator.UsesEtcdFlags: false });

    [Fact]
    public void The_clients_of_etcd_get_answers_after_an_upgrade() => RequireAnswerAfter(
        "the operator upgrades", "Range(", drawn => UpgradesForEtcd(drawn) && !drawn.Operator!.UsesEtcdFlags);

    [Fact]
    public void Members_agree_on_the_id_of_a_cluster_that_has_changed_to_the_flags_of_etcd() => RequireAnswerAfter(
        "the operator upgrades", "Range(", drawn => UpgradesForEtcd(drawn) && drawn.Operator!.UsesEtcdFlags);

    [Fact]
    public void Clients_get_answers_after_a_restore_under_clock_faults() => RequireAnswerAfter(
        "the operator stops the cluster, and restores", "",
        drawn => drawn is { Operator.UsesEtcdFlags: false, Etcd: null, Faults.ClockFaults: true });

    [Theory]
    [InlineData("the operator stops the cluster, and restores")]
    [InlineData("the operator loses all nodes")]
    [InlineData("the operator asks for a backup for the user")]
    public void Users_get_answers_after_an_act(string act) => RequireAnswerAfter(
        act, "", drawn => drawn is { Operator: not null, Operations.HasUsers: true });

    [Theory]
    [InlineData(@"the operator acts while n\d is cut off")]
    [InlineData(@"the operator acts while n\d is starting")]
    [InlineData(@"the operator acts while n\d is down")]
    [InlineData(@"the operator acts while the learner n\d is down")]
    [InlineData("the operator acts while the change .* is half done")]
    public void Clients_get_answers_after_an_act_at_a_bad_time(string act) =>
        RequireAnswerAfter(act, "", drawn => drawn is { Operator.IsUntidy: true, Nodes: 3 });

    private static bool UpgradesForEtcd(SeedConfiguration drawn) =>
        drawn is { Etcd: not null, Nodes: 3 } && drawn.Operator?.FirstProtocol == ProtocolVersions.Supported.Oldest;

    /// <summary>Searches for a seed in which the client c2 completes a call after an act has begun.</summary>
    private static void RequireAnswerAfter(string actPattern, string call, Func<SeedConfiguration, bool> isWanted)
    {
        var act = new Regex($"^{actPattern}");
        var seeds = Enumerable.Sequence(1UL, 20_000UL, 1UL).Where(seed => isWanted(Schedule.Of(seed).Configuration));

        Assert.Contains(seeds, seed => LinesOf(seed).SkipWhile(line => !act.IsMatch(line)).Any(IsAnswer));

        bool IsAnswer(string line) =>
            line.StartsWith(Answer, StringComparison.Ordinal) && line.Contains(call, StringComparison.Ordinal);
    }

    private static string[] LinesOf(ulong seed)
    {
        if (_linesOfSeeds.TryGetValue(seed, out var lines))
            return lines;
        var result = Schedule.Of(seed).Run(TextWriter.Null);
        Assert.True(result.Violation is null, $"seed {seed}: {result.Violation}");
        lines = [.. result.Trace.Select(line => line.Text).Where(IsKept)];
        _linesOfSeeds[seed] = lines;
        return lines;

        static bool IsKept(string line) => line.StartsWith("the operator ", StringComparison.Ordinal)
            || line.StartsWith(Answer, StringComparison.Ordinal);
    }
}
