namespace RaftKv.Aspire;

/// <summary>A directory for one run. A run may be killed, so the next one deletes what it has left.</summary>
internal sealed class RunDirectory : IDisposable
{
    private const string LockSuffix = ".lock";

    private readonly FileStream _lock;

    public RunDirectory(string parent)
    {
        foreach (var file in Directory.CreateDirectory(parent).GetFiles($"*{LockSuffix}"))
            DeleteUnlessUsed(file.FullName[..^LockSuffix.Length]);
        Path = System.IO.Path.Combine(parent, $"{Guid.NewGuid():N}");
        _lock = Lock(Path);
        Directory.CreateDirectory(Path);
    }

    public string Path { get; }

    public void Dispose()
    {
        _lock.Dispose();
        DeleteUnlessUsed(Path);
    }

    private static FileStream Lock(string path) =>
        new(path + LockSuffix, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);

    private static void DeleteUnlessUsed(string path)
    {
        try
        {
            using (Lock(path))
            {
                if (Directory.Exists(path))
                    Directory.Delete(path, recursive: true);
            }

            File.Delete(path + LockSuffix);
        }
        catch (IOException)
        {
            // Its AppHost or one of its servers still runs.
        }
    }
}
