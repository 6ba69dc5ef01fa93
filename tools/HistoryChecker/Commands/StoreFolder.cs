namespace RaftKv.HistoryChecker.Commands;

/// <summary>Finds the histories in Jepsen's folder <c>store/</c>, or in the folder of one test or run in it.</summary>
internal static class StoreFolder
{
    // The folder of a run is store/TEST/TIME.
    private const int DepthMax = 3;

    // A run has its history in several files. The first one that exists is the most exact.
    private static readonly string[] _names =
        ["history.edn", "history.edn.gz", "history.json", "history.json.gz", "history.txt", "jepsen.log"];

    private static readonly string[] _signsOfRun = ["test.jepsen", "test.fressian", "results.edn"];

    /// <summary>
    /// The history of each run in a folder, or the folder of a run that has none. Any other path stays as it is.
    /// </summary>
    public static IReadOnlyList<string> Expand(string path)
    {
        try
        {
            return Directory.Exists(path) && Runs(path, DepthMax).ToList() is [_, ..] runs ? runs : [path];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [path];
        }
    }

    /// <summary>The only history at a path, or that of the latest run. If that is unclear, says so.</summary>
    public static string? One(string path, TextWriter error)
    {
        var all = Expand(path);
        if (all.Count > 1 && Directory.Exists(Path.Combine(path, "latest")))
            all = Expand(Path.Combine(path, "latest"));
        if (all.Count == 1)
            return all[0];
        error.WriteLine($"{path}: has {all.Count} histories; name one of them, such as {all[^1]}");
        return null;
    }

    // The links "latest" and "current" lead to runs that are found anyway.
    private static IEnumerable<string> Runs(string folder, int depth) =>
        _names.Select(name => Path.Combine(folder, name)).FirstOrDefault(File.Exists) is { } history ? [history]
        : _signsOfRun.Any(name => File.Exists(Path.Combine(folder, name))) ? [folder]
        : depth == 0 ? []
        : Directory.EnumerateDirectories(folder).Order(StringComparer.Ordinal)
            .Where(inner => Path.GetFileName(inner) is not ("latest" or "current")
                || new DirectoryInfo(inner).LinkTarget is null)
            .SelectMany(inner => Runs(inner, depth - 1));
}
