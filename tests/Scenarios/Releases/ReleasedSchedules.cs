using RaftKv.Scenarios.Documents;

namespace RaftKv.Scenarios.Releases;

/// <summary>The schedules that releases saved.</summary>
internal static class ReleasedSchedules
{
    public static string PathOf(string file, string release = "fdd79b6") =>
        Path.Combine(Repository.Root, "tests/Scenarios/Releases/Simulator", release, file);
}
