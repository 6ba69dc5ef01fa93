using System.Text.RegularExpressions;
using RaftKv.Sim;
using RaftKv.Sim.Timelines;
using Xunit;

namespace RaftKv.Scenarios.Documents;

/// <summary>
/// The pictures in <c>docs/learn.md</c> are real runs. After a change of behaviour, <c>RAFTKV_REWRITE_LESSONS=1</c>
/// draws them anew. Then check that the text still describes them.
/// </summary>
public sealed partial class LessonTests
{
    private const string Page = "docs/learn.md";
    private const int MaxLines = 20;

    [Fact]
    public void Every_picture_shows_what_its_run_does()
    {
        var page = Repository.Read(Page);
        var drawn = Picture().Replace(page, found => $"{found.Groups[1]}{Draw(found.Groups[2].Value)}```");

        if (IsRewriting && drawn != page)
            File.WriteAllText(Path.Combine(Repository.Root, Page), drawn);
        else
            Assert.Equal(page, drawn);
        Assert.Equal(
            Directory.GetFiles(Path.Combine(Repository.Root, "docs/learn"), "*.json").Length, Picture().Count(page));
    }

    private static bool IsRewriting => Environment.GetEnvironmentVariable("RAFTKV_REWRITE_LESSONS") == "1";

    private static string Draw(string file)
    {
        var path = Path.Combine(Repository.Root, "docs/learn", file);
        var schedule = ScheduleFile.Read(path, ClusterScenario.Instance).Schedule;
        var result = Simulation.Run(schedule, TextWriter.Null);
        // Other delays may lead to the same moment.
        for (var noise = 1UL; IsRewriting && result.Violation is null && noise < 200; noise++)
        {
            schedule = schedule with { Noise = noise };
            result = Simulation.Run(schedule, TextWriter.Null);
            if (result.Violation is not null)
                ScheduleFile.Of(schedule, result, result.Trace).Write(path);
        }

        Assert.True(
            result.Violation?.Contains(schedule.Until!, StringComparison.Ordinal),
            $"{file} no longer shows \"{schedule.Until}\". Make a new one: minimize SEED --until \"…\" -o {path}");
        return Mermaid.Of(Timeline.Of(result), MaxLines);
    }

    [GeneratedRegex(@"(timeline docs/learn/(\S+\.json) [\s\S]*?```mermaid\n)[\s\S]*?```")]
    private static partial Regex Picture();
}
