using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim;

// Servers with damaged logs.
internal sealed partial class SimCluster
{
    /// <summary>Flips a bit in the log of a server, and starts the server again.</summary>
    /// <returns>False if the server has never started, and so has no log.</returns>
    public bool DamageLog(int index, IDecisions choose)
    {
        if (_firstStarts[index] != FirstStart.Refused)
            return false;
        _hosts[index].Crash(isPowerLoss: true);
        SimFile[] segments =
        [
            .. _disks[index].Volume.Files.Values.Where(file => file.Name.StartsWith("wal-", StringComparison.Ordinal)),
        ];
        var segment = segments[choose.Choose("segment", segments.Length)];
        var bytes = new byte[segment.Length];
        segment.Read(0, bytes);
        var offset = choose.Choose("offset", bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1);
        segment.FlipBit(offset, choose.Choose("bit", 8));
        _isDamaged[index] = true;
        _world.Scheduler.Record(
            null, TraceKind.Fault, index, offset, $"{_hosts[index]}: a bit at offset {offset} of {segment.Name} flips");
        _hosts[index].Start();
        return true;
    }

    /// <summary>Repairs a server as a real node does. Without a majority, it tries again later.</summary>
    private async Task RepairAsync(Member member, NodePlatform platform)
    {
        var index = member.Id.Value - 1;
        _isRepaired[index] = true;
        try
        {
            await NodeRepair.RunAsync(
                ClusterId, member, Options(member).Storage, platform.Disk, Addresses,
                (addresses, founding) => RepairSnapshot.ReadAsync(
                    platform, new ClerkOptions { ClusterId = ClusterId, Endpoints = addresses }, member, founding));
            await StartAsync(member, platform);
        }
        catch (ClerkException)
        {
            StartAgain(index, ((SimLoop)platform.Loop).Generation);
        }
        catch (Exception failure)
        {
            Failed(index, platform.Loop, failure);
        }
    }
}
