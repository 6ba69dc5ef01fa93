using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Damages the files of a stopped node as a disk does that has lost a write, or has put one in the wrong place. The
/// last batch of a log file stays intact: nobody can tell its loss from a write that a crash has interrupted.
/// </summary>
internal static class MisplacedWrite
{
    private const int Sector = SimFile.SectorBytes;

    /// <summary>Replaces sectors of a file with zeros, or with other sectors of the node's data.</summary>
    /// <returns>What has happened; null if the file is unchanged.</returns>
    public static string? Strike(DataFiles files, string name, IDecisions choose)
    {
        var bytes = files.Read(name);
        var start = Sector * choose.Choose("sector", SectorsInUse(bytes) + 1);
        var end = Math.Min(bytes.Length, start + (Sector * Swarm.Pick(choose, "sectors", 1, 1, 2, 8)));
        var (spared, sparedEnd) = DataFiles.LastBatchIn(name, bytes);
        if (start < spared)
            end = Math.Min(end, spared);
        else
            start = Math.Max(start, sparedEnd);
        if (start >= end)
            return null;

        var wrong = new byte[end - start];
        var origin = "zeros";
        if (choose.Choose("misdirected", 3) > 0)
        {
            var other = Swarm.Pick<string>(choose, "other file", files.DataNames);
            var source = files.Read(other);
            // Data from the same offset looks most like the right data.
            var isSameOffset = other != name && start < source.Length && choose.Choose("same offset", 4) > 0;
            var from = isSameOffset ? start : Sector * choose.Choose("source", SectorsInUse(source));
            source.AsSpan(from, Math.Min(wrong.Length, source.Length - from)).CopyTo(wrong);
            origin = $"those at offset {from} of {other}";
        }

        if (bytes.AsSpan(start..end).SequenceEqual(wrong))
            return null;
        wrong.CopyTo(bytes, start);
        files.Write(name, bytes);
        return $"the {wrong.Length} bytes at offset {start} of {name} are {origin}";
    }

    private static int SectorsInUse(byte[] file) => (file.AsSpan().LastIndexOfAnyExcept((byte)0) / Sector) + 1;
}
