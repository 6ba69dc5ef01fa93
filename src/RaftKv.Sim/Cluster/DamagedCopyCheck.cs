using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Damages copies of a server's disk, one file at a time. A start must refuse the copy, or find all that the disk has.
/// This tries many more places than the operator can, who needs a repair after each.
/// </summary>
internal sealed class DamagedCopyCheck(SimWorld world, Machine machine, KvServer server)
{
    private const int Copies = 6;

    /// <summary>Half of the damage is this near to the beginning or the end, where a file describes itself.</summary>
    private const int EdgeBytes = 64;

    private readonly IDecisions _choose = world.Decisions.Stream(Lanes.Cluster.DamagedCopy);

    public void Run()
    {
        var files = machine.Disk.Volume.AfterPowerLoss(_choose);
        var intact = DiskContent.Read(server, files, readsSnapshot: true);
        string[] names = [.. files.Keys.Where(name => files[name].Length > 0)];
        var lastOfLog = names.Last(name => SegmentHeader.TryParseName(name, out _));
        for (var copies = 0; copies < Copies; copies++)
        {
            var name = Swarm.Pick(_choose, "file", names);
            var copy = files.ToDictionary();
            var damage = Harm(copy, name, isLastOfLog: name == lastOfLog);
            if (TryRead(copy) is not { } found)
                continue;
            // The changes that lead to the same entry stand in for a lost whole snapshot, with other bytes.
            var hasOtherBytes = !copy.ContainsKey(name) && copy.ContainsKey($"{name}-changes");
            var actual = hasOtherBytes ? DiskContent.DescribeRestored(server, copy) : $"{found}";
            var expected = hasOtherBytes ? DiskContent.DescribeRestored(server, files) : $"{intact}";
            if (actual != expected)
                world.Fail("damage is noticed", $"if {damage}, {machine.Address} would find {actual}, not {expected}");
        }
    }

    private DiskContent? TryRead(Dictionary<string, SimFile> files)
    {
        try
        {
            return DiskContent.Read(server, files, readsSnapshot: true);
        }
        catch (IOException refusal)
            when (refusal is CorruptStorageException or ForeignStorageException or MissingStorageException)
        {
            return null;
        }
    }

    private string Harm(Dictionary<string, SimFile> files, string name, bool isLastOfLog)
    {
        var bytes = new byte[files[name].Length];
        files[name].Read(0, bytes);
        var place = DrawPlace(bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1);
        var damaged = files[name] = new SimFile(name);
        damaged.Write(0, bytes);
        switch (_choose.Choose("damage", 6))
        {
            case 0:
                files.Remove(name);
                return $"{name} were lost";
            case 1:
                damaged.SetLength(place);
                return $"{name} ended after {place} bytes";
            // Zeros in the very last batch look like a torn write.
            case 2 when !isLastOfLog || place + SimFile.SectorBytes < DataFiles.LastBatchIn(name, bytes).Start:
                damaged.Write(place, new byte[Math.Min(SimFile.SectorBytes, bytes.Length - place)]);
                return $"{name} had zeros from offset {place} on";
            default:
                damaged.Write(place, [(byte)(bytes[place] ^ (1 << _choose.Choose("bit", 8)))]);
                return $"a bit flipped at offset {place} of {name}";
        }
    }

    private int DrawPlace(int usedBytes)
    {
        var place = _choose.Choose("place", Math.Max(1, usedBytes));
        return _choose.Choose("part", 4) switch
        {
            0 => place % EdgeBytes,
            1 => Math.Max(0, usedBytes - 1 - (place % EdgeBytes)),
            _ => place,
        };
    }
}
