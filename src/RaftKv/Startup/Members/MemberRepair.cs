using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>Lets the other members replace the damaged data of a node with one group, before it starts.</summary>
internal static partial class MemberRepair
{
    /// <exception cref="IOException">The others do not help. The message says what to do.</exception>
    public static async Task RunAsync(
        StoreNodeOptions options, NodePlatform platform, CorruptStorageException damage, ILogger log)
    {
        options.Repairing?.Invoke(options.Server.Replica.Raft.Id, damage);
        LogRepaired(log, await ReplaceDataAsync(options, platform, damage, log));
    }

    private static async Task<SnapshotId> ReplaceDataAsync(
        StoreNodeOptions options, NodePlatform platform, CorruptStorageException damage, ILogger log)
    {
        var server = options.Server;
        var self = new Member(server.Replica.Raft.Id, server.Address, MemberRole.Voter);
        try
        {
            var stored = await IncarnationFile.ReadAsync(platform.Disk);
            return await NodeRepair.RunAsync(
                server.ClusterId, self, server.Storage, platform.Disk, options.Members.Select(member => member.Address),
                (addresses, founding) =>
                {
                    LogRepairing(log, damage.Message);
                    var incarnation = founding == 0 ? stored.Incarnation : stored.IncarnationOf(founding);
                    var clerk = new ClerkOptions { ClusterId = server.ClusterId, Endpoints = addresses }
                        .AllowingFor(server.Replica.Raft.ElectionTimeout);
                    return RepairSnapshot.ReadAsync(
                        platform, clerk with { Incarnation = () => incarnation }, self, founding);
                });
        }
        catch (LoneMemberException)
        {
            throw await new DamagedMember(options, platform, damage).RefusalWhenAloneAsync(self.Id);
        }
        catch (Exception failure) when (failure is IOException or ClerkException)
        {
            throw new DamagedMember(options, platform, damage).RefusalAfter(failure);
        }
    }

    [LoggerMessage(5, LogLevel.Error, "{Damage}; the other members give the node new data", EventName = "Repairing")]
    private static partial void LogRepairing(ILogger logger, string damage);

    [LoggerMessage(
        6, LogLevel.Warning, "snapshot {Snapshot} of another member has replaced the damaged data",
        EventName = "Repaired")]
    private static partial void LogRepaired(ILogger logger, SnapshotId snapshot);
}
