using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using RaftKv.Sim.World;

namespace RaftKv.Rigs;

/// <summary>
/// The files in <c>Fixtures/Releases/Data</c>. The release that each name begins with wrote them. Today's code must
/// never write them again: add the files of a new release instead.
/// </summary>
internal static class ReleasedData
{
    public static string PathOf(string name) => Path.Combine(Repository.Root, "tests/Fixtures/Releases/Data", name);

    /// <summary>The files of an archive by their paths.</summary>
    public static Dictionary<string, byte[]> Unpack(string archive)
    {
        using var gzip = new GZipStream(File.OpenRead(PathOf($"{archive}.tar.gz")), CompressionMode.Decompress);
        using var tar = new TarReader(gzip);
        var files = new Dictionary<string, byte[]>();
        while (tar.GetNextEntry() is { } entry)
        {
            using var bytes = new MemoryStream();
            entry.DataStream?.CopyTo(bytes);
            if (entry.EntryType == TarEntryType.HardLink)
                files.Add(entry.Name.TrimStart('.', '/'), files[entry.LinkName.TrimStart('.', '/')]);
            else if (entry.EntryType != TarEntryType.Directory)
                files.Add(entry.Name.TrimStart('.', '/'), bytes.ToArray());
        }

        return files;
    }

    /// <summary>Makes the files of a folder durable on a simulated disk.</summary>
    public static SimVolume CopyTo(this Dictionary<string, byte[]> files, string folder, SimVolume volume)
    {
        foreach (var (path, bytes) in files.Where(file => file.Key.StartsWith(folder, StringComparison.Ordinal)))
        {
            var file = volume.OpenOrCreate(path[folder.Length..]);
            file.Write(0, bytes);
            file.Flush();
        }

        volume.FlushDirectory();
        return volume;
    }

    /// <summary>The lines of a table, without its comments.</summary>
    public static string[] Rows(byte[] table) =>
    [
        .. Encoding.UTF8.GetString(table).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith('#')),
    ];
}
