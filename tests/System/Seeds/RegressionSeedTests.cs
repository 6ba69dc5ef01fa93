using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.SystemTests.Seeds;

/// <summary>
/// The settings of seeds that found a rare bug. Each test runs them with other delays until the situation of that bug
/// occurs, and all these runs must pass. It begins with the <c>noise</c> in the file, and prints the one it needed.
/// </summary>
public sealed class RegressionSeedTests(ITestOutputHelper output)
{
    private const ulong MostRuns = 200;

    [Fact]
    public void Retries_keep_the_cluster_so_busy_that_new_sessions_expire() =>
        Reach(10171552, trace => Find(trace, @"c\d+ +deliver .* Expired").Length >= 100);

    [Fact]
    public void Several_followers_need_snapshots_from_the_same_slow_disk() => Reach(10188159, trace =>
    {
        var followersByLeader = Find(trace, @"(n\d+) sends a snapshot to (n\d+)")
            .GroupBy(sent => sent.Node, sent => sent.Groups[2].Value);
        var late = EndOfFaults(trace) + 60;
        return followersByLeader.Any(followers => followers.Distinct().Count() > 1)
            && Find(trace, "has restored snapshot").Any(restored => restored.Seconds > late);
    });

    [Fact]
    public void A_leader_loses_its_majority_during_a_change_of_members_and_then_answers_a_Clerk() =>
        Reach(20163027, trace =>
        {
            var changes = Find(trace, @"membership +(n\d+): ");
            var answers = Find(trace, @"c\d+ +deliver +from (n\d+), .* NotLeader");
            return Find(trace, @"(n\d+) steps down: no quorum").Any(down =>
                changes.Any(change => change.Node == down.Node && down.Seconds - change.Seconds is > 0 and < 0.2)
                && answers.Any(answer => answer.Node == down.Node && answer.Seconds > down.Seconds));
        });

    [Fact]
    [Trait("Length", "long")]
    public void The_snapshot_grows_after_the_faults_because_the_leader_commits_a_long_backlog() =>
        Reach(30113097, trace =>
        {
            var end = EndOfFaults(trace);
            var bytes = Find(trace, @"has saved snapshot \S+ of (\d+) bytes")
                .ToLookup(saved => saved.Seconds > end, saved => Number(saved.Groups[1].Value));
            return bytes.Count == 2 && bytes[true].Max() > 2 * bytes[false].Max();
        });

    [Fact]
    public void The_leader_names_no_leader_to_a_damaged_server() => Reach(40173016, trace =>
    {
        if (Find(trace, @"(n\d+): Moving node") is not [.., var moved]
            || Find(trace, $"{moved.Node}: Reading a snapshot") is not [var read, ..])
            return false;

        // It asks for the leader twice, and then for the snapshot.
        return Find(trace, $@"deliver +from {moved.Node}, .* service \d")
            .Count(request => request.Seconds > moved.Seconds && request.Seconds <= read.Seconds) == 3;
    });

    private void Reach(ulong seed, Func<string[], bool> hasSituation)
    {
        var file = Path.Combine(Repository.Root, $"tests/System/Seeds/Schedules/{seed}.json");
        var schedule = ScheduleFile.Read(file, ClusterScenario.Instance).Schedule;
        for (var noise = schedule.Noise; noise < schedule.Noise + MostRuns; noise++)
        {
            using var trace = new StringWriter();
            var violation = (schedule with { Noise = noise }).Run(trace).Violation;
            Assert.True(violation is null, $"with noise {noise}: {violation}");
            if (!hasSituation(trace.ToString().Split('\n')))
                continue;
            output.WriteLine($"{seed}.json reaches its situation with noise {noise}.");
            return;
        }

        Assert.Fail($"None of {MostRuns} runs reaches the situation. Change the settings, or write it as a scenario.");
    }

    private static double EndOfFaults(string[] trace) => Find(trace, "all links healed")[^1].Seconds;

    private static Line[] Find(string[] trace, string pattern)
    {
        var regex = new Regex(pattern, RegexOptions.NonBacktracking);
        return
        [
            .. from line in trace
               let match = regex.Match(line)
               where match.Success
               select new Line(Number(line.TrimStart().Split(' ')[0]), match.Groups),
        ];
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private sealed record Line(double Seconds, GroupCollection Groups)
    {
        public string Node => Groups[1].Value;
    }
}
