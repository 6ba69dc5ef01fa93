namespace RaftKv.Rigs;

/// <summary>The schedules that releases saved.</summary>
internal static class ReleasedSchedules
{
    public static string PathOf(string file, string release = "fdd79b6") =>
        Path.Combine(Repository.Root, "tests/Fixtures/Releases/Simulator", release, file);
}
