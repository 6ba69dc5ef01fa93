using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftKv.Sim.Commands;

/// <summary>Prints the result of a sweep.</summary>
internal static partial class SweepReport
{
    /// <summary>Prints the failures, the figures and the verdict, and on request the result as JSON.</summary>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static int Print(
        SweepResult result, bool json, TextWriter output, Func<SweepResult.Finding, string> replayCommand,
        Action? explain = null, SituationDetail situations = SituationDetail.Number)
    {
        HashSet<string> stacks = [];
        foreach (var finding in result.Findings)
        {
            var verdict = ScenarioCommandLine.Paint(output, $"{finding.Verdict}".ToLowerInvariant(), finding.Verdict);
            output.WriteLine($"seed {finding.Seed} {verdict}: {finding.Violation}");
            // One bug often fails many seeds.
            if (finding.Stack is { } stack && stacks.Add(stack))
                output.WriteLine(stack);
            output.WriteLine($"  {replayCommand(finding)}");
        }

        try
        {
            explain?.Invoke();
        }
        catch (Exception problem)
        {
            // The verdict matters more than its explanation.
            output.WriteLine($"The report could not be written: {problem.Message}");
        }

        foreach (var line in SweepFigures.Of(result, situations))
            output.WriteLine(line);
        var parts = Verdict(result).Split(':', 2);
        output.WriteLine($"{ScenarioCommandLine.Paint(output, parts[0], result.Verdict)}:{parts[1]}");
        if (json)
            output.WriteLine(result.ToJson());
        return result.Verdict switch
        {
            SeedVerdict.Passed => ExitCode.Good,
            SeedVerdict.Failed => ExitCode.Violation,
            _ => ExitCode.Undecided,
        };
    }

    /// <summary>The last line of the text: the outcome, and the digest.</summary>
    public static string Verdict(SweepResult sweep) => $"{Outcome(sweep)} Digest {sweep.Hash}.";

    /// <summary>The elections as a further item of a list; nothing for a scenario without elections.</summary>
    public static string Elections(long count) => count == 0 ? "" : $", {Count(count, "election")}";

    /// <summary>A situation in words.</summary>
    public static string NameOf(string situation) => Words().Replace(situation, " $0").Trim().ToLowerInvariant();

    [GeneratedRegex("[A-Z]|[0-9]+")]
    private static partial Regex Words();

    private static string Outcome(SweepResult sweep) => sweep switch
    {
        { Failed: > 0 } =>
            $"FAILED: {sweep.Failed} of {Count(sweep.Seeds, "seed")} {Verb(sweep.Failed, "violate")} a property.",
        { Seeds: 0, Unrun: 0, IsInterrupted: false } => "UNDECIDED: no seed has run.",
        { Undecided: > 0, IsInterrupted: true } =>
            $"UNDECIDED: interrupted; {Count(sweep.Undecided, "seed")} got no verdict, and {sweep.Unrun} did not run.",
        { Undecided: > 0 } =>
            $"UNDECIDED: {sweep.Undecided} of {Count(sweep.Seeds, "seed")} {Verb(sweep.Undecided, "exceed")} "
            + "the checker's budget or the CPU limit.",
        { IsInterrupted: true } =>
            $"UNDECIDED: interrupted; {Count(sweep.Unrun, "seed")} did not run, the other {sweep.Seeds} passed.",
        { MissingShards.Count: > 0 } =>
            $"UNDECIDED: there is no result of shard {string.Join(" and ", sweep.MissingShards)}; the other "
            + $"{Count(sweep.Seeds, "seed")} passed.",
        { Unrun: > 0 } =>
            $"UNDECIDED: {Count(sweep.Unrun, "seed")} did not run within the time limit; the other {sweep.Seeds} "
            + "passed.",
        { MissedDeployment: { } missed } => $"FAILED: {missed}",
        { Missed.Count: > 0 } => $"FAILED: {string.Join(' ', sweep.Missed.Select(each => each.Text))}",
        { NeverTrue.Count: > 0 } =>
            $"FAILED: none of {Count(sweep.Seeds, "seed")} made \"{string.Join("\" or \"", sweep.NeverTrue)}\" true.",
        _ => $"PASSED: {Count(sweep.Seeds, "seed")}, no property violated.",
    };

    private static string Verb(int number, string verb) => number == 1 ? $"{verb}s" : verb;

    /// <summary>Returns a number with its noun: <c>1 seed</c>, <c>2 seeds</c>, <c>2 histories</c>.</summary>
    public static string Count<T>(T number, string noun)
        where T : IFormattable
    {
        var text = number.ToString(null, CultureInfo.InvariantCulture);
        var plural = noun.EndsWith('y') ? $"{noun[..^1]}ies" : $"{noun}s";
        return $"{text} {(text == "1" ? noun : plural)}";
    }
}
