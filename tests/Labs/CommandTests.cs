using System.Text.Json.Nodes;
using Labs.Commands;
using Labs.Simulation;
using Xunit;

namespace Labs.Tests;

/// <summary>What a student and a course see.</summary>
[Trait("Length", "long")]
public sealed class CommandTests
{
    private const string Election = "private void StartElection() {";

    private static readonly (string, string) _countsHalf = ("servers * 2 >", "servers * 2 >=");

    [Fact]
    public void The_skeleton_compiles_and_is_told_where_to_begin()
    {
        var (exitCode, output) = Student.Skeleton().Run("5");

        Assert.Equal(1, exitCode);
        Assert.Contains("1.1  failed", output, StringComparison.Ordinal);
        Assert.Contains("No server has sent RequestVote", output, StringComparison.Ordinal);
        Assert.DoesNotContain("Lab 2", output, StringComparison.Ordinal);
    }

    [Fact]
    public void Json_has_the_labs_that_passed_and_every_failed_seed_of_the_chosen_range()
    {
        var solution = Student.Edit(
            ("&& Log.TermAt(index) == CurrentTerm", ""), ("AppendToOwnLog(command: null);", ""));

        var (exitCode, output) = solution.Run("3", "--seeds", "101..130", "--json");

        var result = JsonNode.Parse(output)!;
        var last = result["stages"]!.AsArray()[^1]!;
        Assert.Equal((1, "failed", 1), (exitCode, (string?)result["verdict"], (int)result["passedLabs"]!));
        Assert.Equal(("2", 30), ((string?)last["stage"], (int)last["seeds"]!));
        var findings = last["findings"]!.AsArray();
        Assert.InRange(findings.Count, 2, 30);
        Assert.All(findings, finding => Assert.InRange((int)finding!["seed"]!, 101, 130));
    }

    [Fact]
    public void A_failure_is_reduced_and_drawn_with_messages_and_variables_in_words()
    {
        var solution = Student.Edit(_countsHalf);

        var (_, output) = solution.Run("1");

        var page = output.Split("Its picture: ")[1].Split('\n')[0].Trim();
        var picture = File.ReadAllText(page);
        Assert.Contains("Broken rule: A leader has the votes of a majority", output, StringComparison.Ordinal);
        Assert.Contains("It needs no random fault.", output, StringComparison.Ordinal);
        Assert.Contains("RequestVote in term 1: my log ends at index 0", picture, StringComparison.Ordinal);
        Assert.Contains("votedFor n", picture, StringComparison.Ordinal);
        Assert.Contains("dotnet run -- 1 replay", picture, StringComparison.Ordinal);
        Assert.Equal(1, solution.Run("1", "replay", Path.ChangeExtension(page, ".json")).ExitCode);
    }

    [Fact]
    public void A_report_begins_with_the_picture_of_the_last_exchange_of_messages()
    {
        const string Page = "failures/truncation.html";
        var solution = Student.Edit(("var index = request.PrevLogIndex;",
            "var index = request.PrevLogIndex; Log.RemoveFrom(index + 1);"));

        solution.Run("2.2", "report", $"{solution.Judge("2.2", seeds: 1).Findings[0].Seed}", "--output", Page);

        var page = File.ReadAllText(Page);
        Assert.DoesNotContain("<h2>", page.Split("<svg id=\"view\"")[0], StringComparison.Ordinal);
        var run = JsonNode.Parse(page.Split("id=\"data\">")[1].Split("</script>")[0])!;
        var (start, end) = ((long)run["opensAt"]!, (long)run["end"]!);
        var commandsAt = run["messages"]!.AsArray()
            .Where(message => $"{message!["text"]}".Contains("cmd", StringComparison.Ordinal))
            .Min(message => (long)message!["sent"]!);
        // The ten commands come after an idle half second, and fill at least half of the picture.
        Assert.InRange(commandsAt, start, (start + end) / 2);
    }

    [Fact]
    public void Break_stops_once_before_the_event_that_fails_or_at_a_time()
    {
        var solution = Student.Edit(_countsHalf);
        var (seed, violation) = solution.Judge("1", seeds: 100).Findings[0];
        var stops = new List<Call>();

        Breakpoint.Run(Stages.Named("1"), solution, $"{seed}", at: null, TextWriter.Null, stops.Add);
        Breakpoint.Run(Stages.Named("1.1"), solution, "1", at: 0.1, TextWriter.Null, stops.Add);

        Assert.Equal(2, stops.Count);
        Assert.Contains($"The event: {stops[0]}\n", violation, StringComparison.Ordinal);
        Assert.EndsWith("handles its timer election", $"{stops[1]}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("_ = Log[7];", "The log has no index 7: it ends at index 0. Thrown in StartElection, MyRaft.cs line")]
    [InlineData("throw new NotWrittenException(lab: 1);", "StartElection is not written yet. It is part of lab 1.")]
    [InlineData("while (true) Host.Send(1, \"hello\");", "calls the host over 10000 times")]
    [InlineData("Host.Send(0, \"hello\");", "There is no server 0")]
    [InlineData("Host.Send(1, new RequestVoteReply(1, true));", "Return a reply from its handler")]
    [InlineData("_ = DateTime.UtcNow;", "MyRaft.StartElection uses DateTime.UtcNow, which is the real clock")]
    [InlineData("_ = new Random().Next();", "the constructor of Random, which is real chance")]
    [InlineData("System.Threading.Tasks.Task.Delay(1);", "Task.Delay, which is a real thread or timer")]
    public void Code_that_misuses_its_host_gets_a_clear_message(string code, string message)
    {
        var result = Student.Edit((Election, Election + code)).Judge("1.1", seeds: 1);

        Assert.Contains(message, result.Findings[0].Violation, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Replicate(from);", "Three idle servers send")]
    [InlineData("Replicate(from); Replicate(from);", "messages in one second. Does each reply")]
    public void A_flood_of_messages_gets_a_clear_message(string code, string message)
    {
        var solution = Student.Edit(("if (reply.Success) {", "if (reply.Success) {" + code));

        var result = solution.Judge("1.2", seeds: 1);

        Assert.Contains(message, result.Findings[0].Violation, StringComparison.Ordinal);
    }

    [Fact]
    public void An_endless_loop_is_reported_with_its_event_and_its_seed()
    {
        const string Release = "Labs.Tests.EndsTheLoop";
        var loop = $"while (AppContext.GetData(\"{Release}\") is null) {{ }}";

        var result = Student.Edit((Election, Election + loop)).Judge("1.1", seeds: 1);
        AppContext.SetData(Release, true);

        Assert.Matches(
            @"endless loop.\nThe event: n\d handles its timer election\n.* of seed 1\)", result.Findings[0].Violation);
    }

    [Theory]
    [InlineData("6")]
    [InlineData("2 --seeds 9..1")]
    [InlineData("2 --seeds")]
    [InlineData("2 --fast")]
    [InlineData("hand-out")]
    [InlineData("hand-out --help")]
    [InlineData("2 break")]
    [InlineData("2 break 1 --at soon")]
    public void Wrong_arguments_get_the_usage(string arguments)
    {
        var solution = new Solution(host => new MyRaft(host), host => new MyService(host));

        var (exitCode, output) = solution.Run(arguments.Split(' '));

        Assert.Equal(2, exitCode);
        Assert.Contains("dotnet run -- LAB", output, StringComparison.Ordinal);
    }
}
