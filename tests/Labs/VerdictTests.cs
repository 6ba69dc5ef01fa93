using System.Globalization;
using System.Text.RegularExpressions;
using Labs.Commands;
using Labs.Simulation;
using Xunit;

namespace Labs.Tests;

/// <summary>The facts of a verdict lead to the mistake.</summary>
[Trait("Length", "long")]
public sealed class VerdictTests
{
    private const string Time = @"\d+\.\d{7} s";
    private const string Waits = "else _waiting[request.ClientId] = request;";

    internal static readonly (string, string) RestoresOldSnapshots = ("// A late snapshot has nothing new.", """
        if (request.Term == CurrentTerm && request.LastIncludedIndex <= CommitIndex)
            Host.Restore(new Snapshot(request.LastIncludedIndex, request.LastIncludedTerm, request.Data));
        """);

    private static readonly (string, string) _answersWritesAtOnce =
        (Waits, "else if (request.Operation != KvOperation.Get) Host.Answer(request, \"\"); " + Waits);

    [Theory]
    [InlineData("1")]
    [InlineData("2")]
    public void A_deposed_leader_without_a_timer_is_named_and_earlier_leaders_do_not_count(string stage)
    {
        var verdict = FirstVerdict(
            stage, ("Role = Role.Leader;", "Role = Role.Leader; Host.CancelTimer(\"election\");"));

        Assert.Matches(@"In that time, n\d(, n\d)* never began an election", verdict);
        Assert.DoesNotContain("leaders were elected", verdict, StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_only_refuses_votes_is_asked_who_resets_its_timer()
    {
        var verdict = FirstVerdict("2.5", ("var isFree", "ResetElectionTimer(); var isFree"));

        Assert.Matches(@"(n\d) never began an election. Who resets the election timer of \1\?", verdict);
    }

    [Fact]
    public void A_hurried_server_begins_one_election_whether_it_counts_ticks_or_not()
    {
        foreach (var solution in new[] { Student.Edit(), SecondDesign.Edit() })
        {
            var traces = Enumerable.Range(1, 10).Select(seed => solution.Run("1", "replay", $"{seed}", "--trace"));

            // Between the two changes of its clock's rate, the server takes one step that the trace shows.
            Assert.Contains(traces, trace => Regex.IsMatch(
                trace.Output.ReplaceLineEndings("\n"),
                @"(n\d) +clock +rate 1000/1\n.*\n.*\1 +clock +rate 1/1\n.*\1 +state +Candidate"));
        }
    }

    [Fact]
    public void Figure_8_names_a_rival_only_if_its_log_could_win()
    {
        var solution = Student.Edit(
            ("&& Log.TermAt(index) == CurrentTerm", ""), ("AppendToOwnLog(command: null);", ""));

        var verdicts = Enumerable.Range(1, 100).Select(seed => solution.Run("2", "replay", $"{seed}").Output)
            .Where(output => output.Contains("figure 8", StringComparison.Ordinal))
            .ToLookup(output => output.Contains("could still win", StringComparison.Ordinal));

        Assert.NotEmpty(verdicts[true]);
        Assert.NotEmpty(verdicts[false]);
        Assert.All(verdicts[true], verdict =>
        {
            // A log without the entry can only beat one with it by a later last term.
            var entryTerm = Number(verdict, @"commits entry \d+ of term (\d+)");
            var rival = Number(verdict, @"n(\d) lacks it");
            Assert.True(Number(verdict, $@"\nn{rival}.* last index \d+ of term (\d+)") > entryTerm, verdict);
        });

        static int Number(string text, string pattern) =>
            int.Parse(Regex.Match(text, pattern).Groups[1].Value, CultureInfo.InvariantCulture);
    }

    [Fact]
    public void Entries_that_an_old_snapshot_has_undone_are_blamed_on_that_snapshot()
    {
        var verdict = FirstVerdict("4", RestoresOldSnapshots);

        Assert.Matches(
            @"(n\d) took its service back from index \d+ .*\nThe event: \1 handles from n\d: InstallSnapshot", verdict);
    }

    [Fact]
    public void Leaders_that_do_not_last_in_the_calm_time_are_counted()
    {
        var verdict = FirstVerdict("1.2", ("if (Role != Role.Leader) StartElection", "StartElection"));

        Assert.Matches(@"In that time, \d+ leaders were elected, and none lasted", verdict);
    }

    [Fact]
    public void A_leader_without_a_majority_is_told_which_votes_it_has_received()
    {
        var verdict = FirstVerdict("1", ("servers * 2 >", "servers * 2 >="));

        Assert.Matches(@"of 4 servers it has received only the votes of n\d, n\d for", verdict);
    }

    [Fact]
    public void An_entry_after_a_conflicting_snapshot_is_named()
    {
        var verdict = FirstVerdict(
            "4", ("if (!Has(request.LastIncludedIndex, request.LastIncludedTerm))", "if (false)"));

        Assert.Matches(
            @"figure 13.*n\d keeps entry \d+ of term \d+ after a snapshot that its log contradicts", verdict);
    }

    [Theory]
    [InlineData("Append", @"(c\d\.\d+ Append . \S+) takes effect twice")]
    [InlineData("Put", @"(c\d\.\d+ Put . \S+) takes? effect twice")]
    public void A_request_that_takes_effect_twice_is_named_with_its_entries(string operation, string sentence)
    {
        const string Last = "_state.LastSequences.GetValueOrDefault(request.ClientId)";

        var verdict = FirstVerdict("5", ($"if (request.Sequence > {Last}) {{", $$"""
            if (request.Sequence < {{Last}} && request.Operation == KvOperation.{{operation}}) Execute(request);
            if (request.Sequence > {{Last}}) {
            """));

        Assert.Matches($@"{sentence}.*\n\1: .*committed at index \d+ and \d+", verdict);
    }

    [Fact]
    public void A_stale_read_is_shown_with_its_server_and_its_times_in_seconds()
    {
        var verdict = FirstVerdict("5", (Waits,
            "else if (request.Operation == KvOperation.Get) Host.Answer(request, ValueOf(request.Key)); " + Waits));

        Assert.Matches($@"\nc\d\.\d+ Get .: called at {Time}, n\d answered "".*"" at {Time}, done at {Time}", verdict);
        Assert.Matches(@"Get .: .*; (not committed|committed at index .*, only after the answer)", verdict);
    }

    [Fact]
    public void The_debugger_stops_before_the_impossible_answer_although_the_run_goes_on()
    {
        var solution = Student.Edit((Waits,
            "else if (request.Operation == KvOperation.Get) Host.Answer(request, ValueOf(request.Key)); " + Waits));
        var (seed, violation) = solution.Judge("5", seeds: 100).Findings[0];
        var answered = Regex.Match(violation, @"first impossible answer \(at ([\d.]+) s\)").Groups[1].Value;
        var stops = new List<Call>();

        Breakpoint.Run(Stages.Named("5"), solution, $"{seed}", at: null, TextWriter.Null, stops.Add);

        var end = double.Parse(answered, CultureInfo.InvariantCulture);
        Assert.InRange(Assert.Single(stops).At.TotalSeconds, end - 1, end);
    }

    [Fact]
    public void The_reduced_run_names_each_request_and_its_client()
    {
        var solution = Student.Edit(_answersWritesAtOnce);
        var seed = solution.Judge("5", seeds: 100).Findings[0].Seed;

        var (_, output) = solution.Run("5", "minimize", $"{seed}", "--output", "failures/requests.json");

        Assert.Matches(@" s  c\d: (Append|Put) [xy]", output);
        Assert.DoesNotMatch(@"calls \d", output);
    }

    [Fact]
    public void A_partition_that_only_holds_messages_back_says_so()
    {
        var solution = Student.Edit();

        var traces = Enumerable.Range(1, 20).Select(seed => solution.Run("1", "replay", $"{seed}", "--trace").Output);

        Assert.Contains(traces, trace => trace.Contains(" are held back", StringComparison.Ordinal));
    }

    private static string FirstVerdict(string stage, (string Old, string New) edit) =>
        Student.Edit(edit).Judge(stage, seeds: 1000).Findings[0].Violation;
}
