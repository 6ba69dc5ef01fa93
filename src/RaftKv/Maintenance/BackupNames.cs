using System.Globalization;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>The names of the backups of a store, or of one of its groups, in a directory of backups.</summary>
/// <param name="cluster">The cluster's name.</param>
/// <param name="group">The group; 0: the whole store.</param>
internal sealed class BackupNames(string cluster, int group)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";

    private readonly string _start = string.Concat(cluster.Select(Escape)) + "-";

    private readonly string _end =
        group == 0 ? ".backup" : string.Create(CultureInfo.InvariantCulture, $"-group{group}.backup");

    /// <summary>The name of a backup that begins at a time.</summary>
    public string At(DateTime utc) => _start + utc.ToString(TimeFormat, CultureInfo.InvariantCulture) + _end;

    /// <summary>Whether a file has the name of one of these backups.</summary>
    public bool IsOne(string name) =>
        name.Length > _start.Length + _end.Length
        && name.StartsWith(_start, StringComparison.Ordinal) && name.EndsWith(_end, StringComparison.Ordinal)
        && DateTime.TryParseExact(
            name[_start.Length..^_end.Length], TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out _);

    /// <summary>Deletes old backups. Those of other clusters, incarnations and groups stay.</summary>
    /// <param name="directory">The directory.</param>
    /// <param name="newest">The backup that was just saved. It stays even if the clock has gone back.</param>
    /// <param name="keep">How many backups stay.</param>
    /// <returns>The files that stay because they do not say to which cluster they belong.</returns>
    public async Task<IReadOnlyList<string>> DeleteOldAsync(IDisk directory, string newest, int keep)
    {
        var origin = await ReadOriginAsync(directory, newest);
        var own = new List<string>();
        List<string> unknown = origin == 0 ? [newest] : [];
        foreach (var name in (await directory.ListAsync()).Where(name => name != newest && IsOne(name)))
        {
            var other = await ReadOriginAsync(directory, name);
            if (other == 0)
                unknown.Add(name);
            else if (other == origin)
                own.Add(name);
        }

        foreach (var old in own.OrderDescending(StringComparer.Ordinal).Skip(keep - 1))
            await directory.DeleteAsync(old);
        return unknown;
    }

    private static async Task<uint> ReadOriginAsync(IDisk directory, string name)
    {
        try
        {
            using var backup = await BackupFile.OpenAsync(directory, name);
            return backup.Parts.Max(part => part.Snapshot.Header.Origin);
        }
        catch (Exception unreadable) when (unreadable
            is CorruptStorageException or ForeignStorageException or FileNotFoundException
            or UnauthorizedAccessException)
        {
            // The job of another cluster may own the file, or have just deleted it.
            return 0;
        }
    }

    private static string Escape(char letter) =>
        letter is '/' or '\\' || char.IsControl(letter) ? $"%{(int)letter:X2}" : $"{letter}";
}
