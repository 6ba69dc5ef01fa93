using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Prints the times of files and folders, and the results of unusual names.</summary>
internal static class FileMembers
{
    private static readonly DateTime _past = new(2001, 2, 3, 4, 5, 6, DateTimeKind.Utc);

    public static void Print()
    {
        var folder = Directory.CreateTempSubdirectory().FullName;
        var file = $"{folder}/lock";
        Show(() => IsFresh(folder));
        Show(() => IsFresh(Path.GetTempPath()));
        Show(() => Renews(folder, () => File.Open(file, FileMode.CreateNew).Dispose()));
        Show(() => IsFresh(file));
        Show(() => Renews(folder, () => File.AppendAllText(file, "text")));
        Show(() => Renews(file, () => File.Create(file).Dispose()));
        Show(() => Renews(file, () => File.SetLastAccessTimeUtc(file, _past.AddYears(1))));
        Show(() => File.GetLastAccessTimeUtc(file).Year);
        Show(() => Renews(folder, () => File.Copy(file, $"{folder}/copy")));
        Show(() => Renews(folder, () => File.Move($"{folder}/copy", $"{folder}/moved")));
        Show(() => File.GetLastWriteTimeUtc($"{folder}/moved") == _past);
        Show(() => Renews(folder, () => File.Delete($"{folder}/moved")));
        Show(() => Renews(folder, () => Directory.CreateDirectory($"{folder}/inner")));
        Show(() => Renews(folder, () => Directory.Delete($"{folder}/inner")));

        var tooLong = $"{folder}/{new string('x', 256)}";
        Show(() => File.WriteAllText(tooLong[..^1], ""));
        Show(() => File.WriteAllText(tooLong, ""));
        Show(() => Directory.CreateDirectory(tooLong).Exists);
        Show(() => File.Move(file, tooLong));
        Show(() => Directory.Move($"{file}/", $"{folder}/other"));
        var withDots = new EnumerationOptions { ReturnSpecialDirectories = true, AttributesToSkip = 0 };
        Show(() => Directory.GetDirectories(folder, "*", withDots).Length);
        Show(() => Directory.GetDirectories("/").Contains("/tmp"));
        Directory.Delete(folder, recursive: true);

        using var nothing = File.OpenNullHandle();
        Show(() => RandomAccess.Write(nothing, "lost\n"u8, 0));
        Show(() => RandomAccess.Read(nothing, new byte[4], 0));
        Show(() => File.WriteAllText("/dev/null", "lost\n"));
        Show(() => File.ReadAllText("/dev/null").Length);
        Show(() => System.Diagnostics.Process.TryGetProcessById(Environment.ProcessId, out _));
    }

    /// <summary>Only for the simulator, whose files are smaller.</summary>
    public static void GrowsTo3GiB()
    {
        using var file = File.Create(Path.GetTempFileName());
        file.SetLength(3L << 30);
    }

    private static bool IsFresh(string path) =>
        (DateTime.UtcNow - File.GetLastWriteTimeUtc(path)).Duration() < TimeSpan.FromMinutes(5);

    private static bool Renews(string path, Action change)
    {
        File.SetLastWriteTimeUtc(path, _past);
        change();
        return IsFresh(path);
    }
}
