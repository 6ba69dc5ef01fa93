using System.Globalization;

namespace RaftKv.Storage;

/// <summary>
/// The folder of a <see cref="KeptHistory"/>, on the disk of the node's data. Its operations complete on the node's
/// loop. They may throw an <see cref="IOException"/>, which says nothing about the node's own files.
/// </summary>
internal interface IHistoryFolder
{
    /// <summary>Lists the files with their lengths, in any order.</summary>
    Task<IReadOnlyList<(string Name, long Bytes)>> ListAsync();

    /// <summary>Moves a file here from the node's directory.</summary>
    Task MoveInAsync(string name, string keptName);

    Task DeleteAsync(string keptName);
}

/// <summary>Where a node keeps its history, and the most bytes of the files there.</summary>
internal sealed record HistoryOptions(IHistoryFolder Folder, long MaxBytes);

/// <summary>
/// The name of a kept file: a number, a dash and its former name. The numbers give the order in which the node has
/// released the files. The former names do not, because a repaired log begins again with segment 1.
/// </summary>
internal static class HistoryNames
{
    /// <summary>The name of the folder in the data directory.</summary>
    public const string Folder = "history";

    private const int Digits = 12;

    public static string Of(long number, string name) =>
        $"{number.ToString($"D{Digits}", CultureInfo.InvariantCulture)}-{name}";

    /// <returns><see langword="null"/> if the file is no part of the history.</returns>
    public static (long Number, string Name)? Parse(string keptName) =>
        keptName.Length > Digits && keptName[Digits] == '-' && keptName[(Digits + 1)..] is var name
        && long.TryParse(keptName.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && (SegmentHeader.TryParseName(name, out _) || SnapshotHeader.TryParseName(name, out _, out _))
            ? (number, name)
            : null;
}
