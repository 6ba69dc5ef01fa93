using System.Buffers.Binary;
using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Reads the <see cref="SmallFile"/> with which release 0.12.0 marks those snapshots of a group that contain a command
/// which its build refused. It has the index of that command, and those of the first and the last such snapshot, with 8
/// bytes each.
/// </summary>
internal static class SuspectFile
{
    /// <summary>The beginning of the name. The number of the group follows.</summary>
    public const string Prefix = "suspect-";

    private const int ContentBytes = 24;

    /// <summary>The group that a file marks; <see langword="null"/> if it is another kind of file.</summary>
    public static GroupId? GroupOf(string name) => name.StartsWith(Prefix, StringComparison.Ordinal)
        && int.TryParse(name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? new GroupId(number)
            : null;

    /// <summary>Refuses a snapshot that is marked, and deletes the mark of others. A damaged file marks any.</summary>
    /// <exception cref="IOException">The snapshot is marked.</exception>
    public static async Task RequireUnmarkedAsync(IDisk disk, GroupId group, LogIndex snapshot)
    {
        var name = Prefix + group.Value.ToString(CultureInfo.InvariantCulture);
        if (!(await disk.ListAsync()).Contains(name))
            return;
        var file = new SmallFile(name, [.. "RKVSUSP1"u8], new FormatVersions(1, 1), ContentBytes);
        var content = await file.ReadAsync(disk);
        if (snapshot > LogIndex.Zero && (content is null || (snapshot >= Field(1) && snapshot <= Field(2))))
        {
            throw new IOException(
                $"The snapshot of {group} contains {(content is null ? "a command" : $"entry {Field(0)}")}, which a "
                + "build has applied although it refused it. If a newer build wrote that command, the state may be "
                + "wrong: replace this server. If only a limit had become stricter, or no other server has the state, "
                + $"delete the file {name} in the data directory, and start again.");
        }

        await file.DiscardAsync(disk);

        LogIndex Field(int number) =>
            new(BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(number * sizeof(long))));
    }
}
