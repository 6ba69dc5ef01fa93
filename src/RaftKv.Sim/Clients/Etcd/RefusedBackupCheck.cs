using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Etcd;

/// <summary>
/// Asks a healthy cluster for a backup without the role root. The cluster must refuse the backup itself, whether or not
/// the client may read keys.
/// </summary>
/// <param name="mayRead">Whether the client may use all keys.</param>
internal sealed class RefusedBackupCheck(bool mayRead) : IClientAccess
{
    private const string Refusal = "this needs the role root";

    public bool? Permits(string? client, KvRequest request) => mayRead;

    public bool? PermitsAdministration(string? client) => false;

    string IClientAccess.WhyDenied(string? client, bool administers) => administers ? Refusal : "not this key";

    /// <summary>Makes the attempt on a new machine. The members need <see cref="NamedPeers"/>, and no users.</summary>
    public void Run(SimWorld world, IReadOnlyList<Machine> members)
    {
        foreach (var member in members)
            member.Server!.Node.Access = this;
        var vault = new Machine(world, "vault", 0, _ => members[0].Options);
        var outcome = "succeeds";
        vault.Run(async platform => outcome = await SaveAsync(platform, members) ?? outcome);
        foreach (var member in members)
            member.Server!.Node.Access = null;
        if (!outcome.Contains(Refusal, StringComparison.Ordinal) || vault.Files.Names.Any())
        {
            throw new InvariantViolationException(
                EtcdProperties.Permissions,
                $"a backup without the role root {outcome}, and leaves [{string.Join(", ", vault.Files.Names)}]");
        }
    }

    /// <returns>The rejection, if any. Other failures escape.</returns>
    private static async Task<string?> SaveAsync(NodePlatform platform, IReadOnlyList<Machine> members)
    {
        await using var clerk = new Clerk(platform, new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. members.Select(member => member.Address)],
        });
        try
        {
            await StoreBackup.SaveAsync(clerk, platform.Disk, "refused.backup");
            return null;
        }
        catch (KvRejectedException rejection)
        {
            return $"fails with '{rejection.Message}'";
        }
    }
}
