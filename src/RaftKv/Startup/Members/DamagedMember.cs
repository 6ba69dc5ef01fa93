using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>
/// Finds out what a member can do whose files no longer say who it is, or who could repair it. Its advice never begins
/// a new cluster while the old one may work.
/// </summary>
internal sealed class DamagedMember(StoreNodeOptions options, NodePlatform platform, CorruptStorageException damage)
{
    private KvServerOptions Server => options.Server;

    private MemberAdvice Advice => options.Advice;

    private string Replace => $"move its directory away, and replace this member. {Advice.Replace}";

    /// <summary>Takes the id from the committed members. The flags may be older than a replacement.</summary>
    /// <exception cref="IOException">The cluster does not tell the id. The message says what to do.</exception>
    public async Task<NodeId> AskForIdAsync(MemberPlan plan)
    {
        var stored = await NodeRepair.FindMembersAsync(platform.Disk);
        var known = stored.Members.Concat(plan.Initial.Members).Select(member => member.Address);
        string[] others = [.. known.Except([Server.Address])];
        // A lone member may have stored another address than its flags name.
        if (others.Length == 0 || (stored.Members.Count == 1 && plan.Initial.Members.Count == 1))
            throw await RefusalWhenAloneAsync(stored.Members is [var only] ? only.Id : Server.Replica.Raft.Id);
        var life = await IncarnationFile.ReadAsync(platform.Disk);
        var incarnation = stored.Founding == 0 ? life.Incarnation : life.IncarnationOf(stored.Founding);
        var asking = new ClerkOptions
        {
            ClusterId = Server.ClusterId,
            Endpoints = others,
            Founding = () => stored.Founding,
            Incarnation = () => incarnation,
        };
        using var listener = new BlankServer(Server.Node, platform) { HasSeenCluster = true };
        try
        {
            await using var clerk = new Clerk(platform, asking.AllowingFor(Server.Replica.Raft.ElectionTimeout));
            var members = await clerk.GetSettledMembersAsync(CancellationToken.None);
            return members.Members.Where(IsSelf).ToArray() is [var self]
                ? self.Id
                : throw new ClerkRefusedException($"No member {plan.Profile.Name} has run at {Server.Address}.");
        }
        catch (ClerkException failure)
        {
            throw RefusalAfter(failure);
        }

        bool IsSelf(Member member) => member.Address == Server.Address
            && MemberProfile.Of(member) is { HasRun: true } profile && profile.Name == plan.Profile.Name;
    }

    /// <summary>The error for a member whom the others have not repaired.</summary>
    public IOException RefusalAfter(Exception failure) => Refusal(
        $"The other members could not replace the data: {failure.Message.TrimEnd('.')}. Start them first, and then "
            + $"this one again. If they have a leader and that does not help, {Replace} If a majority has lost its "
            + "data, keep all directories, and recover an undamaged member, or restore a backup into new ones.",
        failure);

    /// <summary>The error for a member that cannot be repaired, because a repair restores only one group.</summary>
    public IOException RefusalOfSeveralGroups() => Refusal(
        $"A node with several groups cannot repair itself. If the others have a leader, {Replace}", damage);

    /// <summary>The error for a member whose files and options name no other one.</summary>
    /// <param name="id">The id with which a recovery would run.</param>
    public async Task<IOException> RefusalWhenAloneAsync(NodeId id)
    {
        const string Alone = "The node cannot repair itself, because no other member is known.";
        // The entries that have added the others may be lost. A caller is no proof, so it gives the node no data.
        if (await ListenAsync() is { } caller)
            return Refusal($"{Alone} But {caller} takes it for a member. If that cluster works, {Replace}", damage);
        var rescue = options.MachineGroups == 0 && await CanSalvageAsync(id)
            ? $"To keep what is whole before the damage, {Advice.Recover}. Or restore a backup."
            : "Too little is whole for a recovery, so keep this directory, and restore a backup into a new one.";
        return Refusal($"{Alone} If it has other members, start them first. {rescue}", damage);
    }

    private IOException Refusal(string advice, Exception cause) =>
        new($"{options.Directory}: {damage.Message}. {advice}", cause);

    /// <returns>The address of a server that takes this one for a member; <see langword="null"/>: none.</returns>
    private async Task<string?> ListenAsync()
    {
        using var listener = new BlankServer(Server.Node, platform) { HasSeenCluster = true };
        // If this member has led, the others call only when they stand for election.
        await Task.Delay(BlankMember.TimeToListen(Server) + (2 * Server.Replica.Raft.ElectionTimeout), platform.Time);
        return listener.Callers.FirstOrDefault();
    }

    private async Task<bool> CanSalvageAsync(NodeId id)
    {
        var replica = Server.Replica with { Raft = Server.Replica.Raft with { Id = id } };
        try
        {
            return await StoreSalvage.OpenAsync(Server with { Replica = replica }, platform.Disk) is not null;
        }
        catch (IOException failure) when (failure is CorruptStorageException or ForeignStorageException)
        {
            return false;
        }
    }
}
