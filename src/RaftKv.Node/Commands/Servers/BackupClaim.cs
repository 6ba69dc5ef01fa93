using Microsoft.Win32.SafeHandles;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;
using RaftKv.Storage;

namespace RaftKv.Node.Commands;

/// <summary>
/// A locked file that reserves the name of a backup while it runs. The jobs of two clusters with one name may share a
/// directory and begin in the same second. The system ends the lock when a job is killed.
/// </summary>
internal sealed class BackupClaim : IDisposable
{
    private const string Suffix = ".claim" + TemporaryFiles.Suffix;

    /// <summary>Some network file systems do not share their locks, so the files must also be this old.</summary>
    private static readonly TimeSpan _leastAgeOfRemains = TimeSpan.FromHours(1);

    private readonly string _path;
    private readonly SafeFileHandle _file;

    private BackupClaim(string directory, string name, FileMode mode)
    {
        Name = name;
        _path = Path.Combine(directory, name + Suffix);
        _file = File.OpenHandle(_path, mode, FileAccess.ReadWrite, FileShare.None);
    }

    /// <summary>The name of the backup.</summary>
    public string Name { get; }

    /// <summary>Reserves the first free name from a time on.</summary>
    public static BackupClaim Take(string directory, BackupNames names, DateTime utc)
    {
        for (; ; utc = utc.AddSeconds(1))
        {
            var name = names.At(utc);
            if (TryCreate(directory, name) is not { } claim)
                continue;
            if (!File.Exists(Path.Combine(directory, name)))
                return claim;
            claim.Dispose();
        }
    }

    /// <summary>Deletes the temporary files of backups that were killed.</summary>
    public static void DeleteRemains(string directory, BackupNames names, DateTime utc)
    {
        var remains = new DirectoryInfo(directory).GetFiles($"*{TemporaryFiles.Suffix}")
            .GroupBy(file => BackupOf(file.Name))
            .Where(files => names.IsOne(files.Key))
            .Where(files => files.All(file => utc - file.LastWriteTimeUtc > _leastAgeOfRemains));
        foreach (var files in remains)
        {
            using var claim = TryTakeOver(directory, files.Key);
            if (claim is null)
                continue;
            foreach (var file in files.Where(file => file.Name != files.Key + Suffix))
                HeldFiles.Delete(file.FullName);
        }
    }

    public void Dispose()
    {
        _file.Dispose();
        HeldFiles.Delete(_path);
    }

    /// <summary>Each temporary name is that of its backup, followed by suffixes such as <c>.part.tmp</c>.</summary>
    private static string BackupOf(string name)
    {
        while (Path.GetExtension(name) is TemporaryFiles.Suffix or ".part" or ".claim")
            name = Path.GetFileNameWithoutExtension(name);
        return name;
    }

    private static BackupClaim? TryCreate(string directory, string name)
    {
        const int ExistsOnUnix = 17;
        const int ExistsOnWindows = unchecked((int)0x80070050);
        try
        {
            return new BackupClaim(directory, name, FileMode.CreateNew);
        }
        catch (IOException failure) when (failure.HResult is ExistsOnUnix or ExistsOnWindows)
        {
            return null;
        }
    }

    private static BackupClaim? TryTakeOver(string directory, string name)
    {
        try
        {
            return new BackupClaim(directory, name, FileMode.OpenOrCreate);
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException || UnixFile.IsInUse(failure))
        {
            return null;
        }
    }
}
