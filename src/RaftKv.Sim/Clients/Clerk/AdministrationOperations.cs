using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Clients;

/// <summary>The operations of a Clerk that concern the servers of one store.</summary>
/// <param name="cluster">The servers.</param>
/// <param name="configuration">The settings of the seed.</param>
/// <param name="leaders">The leaders of the store; null if it has shards, or is a side group.</param>
internal sealed class AdministrationOperations(
    SimCluster cluster, SeedConfiguration configuration, Leaderships? leaders)
{
    private const string Property = "administration does what it says";

    private readonly Dictionary<LogIndex, ulong> _hashes = [];

    // Changes of the members that are under way, or may still take effect.
    private int _openChanges;
    private int _changes;

    private bool HasFixedMembers => leaders is null || configuration.HasFixedMembers();

    public async Task TransferAsync(Job job)
    {
        var node = job.Draw.OneIn(3) ? default(int?) : job.Draw.Any([.. Enumerable.Range(1, configuration.Nodes + 1)]);
        job.Announce($"transfer the leadership{(node is null ? "" : $" to n{node}")}");
        job.MayBeRejected = leaders is not { IsFaultFree: true }
            || node > configuration.Nodes || configuration.Nodes == 1;
        var since = leaders?.OldestLeadership() ?? job.Began;
        await job.Clerk.TransferLeadershipAsync(node, job.Token);
        if (leaders is null)
            return;
        if (node is { } named)
            job.Require(leaders.WasElected(new NodeId(named), since), Property, "succeeds, but it has not led");
        else
            job.Require(leaders.HaveChanged(since), Property, "succeeds, but no other server has led");
    }

    public async Task GetMembersAsync(Job job)
    {
        job.Announce("read the members");
        var (members, leader) = await job.Clerk.GetMembersAsync(job.Token);
        job.Outcome = $": {members}";
        job.Require(
            leader == NodeId.None || leaders is null || leaders.HasLed(leader, job.Began), Property,
            $"names {leader}, which has not led");
        job.Require(
            !HasFixedMembers || job.Store.IsSharded
                || members.Members.Select(member => member.Address).SequenceEqual(job.Client.Servers),
            Property, $"gets {members}, but the members have never changed");
    }

    /// <summary>Changes one member. The first server stays, so that every Clerk knows a member.</summary>
    public async Task ChangeMembersAsync(Job job)
    {
        job.Announce("change a member");
        var (changes, isAlone) = (++_changes, _openChanges++ == 0);
        job.Cancellation.CancelAfter(configuration.ElectionTimeout * 10);
        var old = (await job.Clerk.GetMembersAsync(job.Token)).Configuration;
        var member = job.Draw.Any([.. old.Members]);
        MemberRole? learner = MemberRole.Learner;
        (MemberChange change, MemberRole? role) = cluster.Hosts.Count < configuration.Nodes + 2 && job.Draw.OneIn(2)
            && cluster.AddServer() is { } added
                ? (new MemberChange(MemberChangeKind.AddLearner, added.Id, added.Address), learner)
            : member.Id.Value > 1 && job.Draw.OneIn(3) ? (new(MemberChangeKind.Remove, member.Id), null)
            : member.Role == MemberRole.Learner ? (new(MemberChangeKind.Promote, member.Id), MemberRole.Voter)
            : (new(MemberChangeKind.Demote, member.Id), learner);
        job.MayBeRejected = true;
        var settles = job.Draw.OneIn(2);
        var isForced = !settles && job.Draw.OneIn(3);
        job.Specify($"{change.Kind} {change.Id}{(isForced ? ", forced" : "")}");
        if (isForced)
            cluster.Current.Groups[0].Quorum.NoteForced(change.Id);
        var now = await (settles
            ? SettledChange.MakeAsync(job.Clerk, change, force: false, job.Token)
            : job.Clerk.ChangeMembersAsync([change], isForced, job.Token));
        _openChanges--;
        job.Require(
            !now.IsJoint && (!isAlone || changes != _changes || now.Find(change.Id)?.Role == role), Property,
            $"leads from {old} to {now}");
    }

    public async Task GetStatusAsync(Job job)
    {
        var server = job.Draw.Any([.. job.Connection.Options.Endpoints]);
        job.Announce($"read the status of {server}");
        var status = await job.Clerk.GetStatusAsync(server, job.Token);
        job.Require(
            $"{status.Id}" == server && status.Applied <= status.Commit
                && (status.Role == Role.Leader) == (status.Leader == status.Id),
            Property, $"gets {status}");
        foreach (var (index, hash) in status.Hashes)
            job.Require(
                _hashes.TryAdd(index, hash) || _hashes[index] == hash, "equal states at equal applied index",
                $"gets another hash for index {index} than before");
    }

    /// <summary>Reads a snapshot. It gives up on a server that may have left the group.</summary>
    public async Task ReadSnapshotAsync(Job job)
    {
        var (server, floor) = (job.Draw.Any([.. job.Connection.Options.Endpoints]), job.Store.Oracle.Index);
        job.Announce($"read a snapshot of {server}");
        if (!HasFixedMembers || job.Store.IsSharded)
            job.Cancellation.CancelAfter(configuration.ElectionTimeout * 5);
        var last = default(InstallSnapshot);
        await foreach (var piece in job.Clerk.ReadSnapshotAsync(server, job.Token))
        {
            job.Require(
                piece.Offset == 0 || (piece.Snapshot, piece.Offset) == (last.Snapshot, last.Offset + last.Data.Length),
                Property, $"gets {piece} after {last}");
            last = piece;
        }

        job.Require(last.Offset + last.Data.Length == last.TotalBytes, Property, $"ends with {last}");
        job.Require(
            job.Store.IsSharded || last.Snapshot.Index >= floor, "a read sees what was committed before it",
            $"gets {last.Snapshot}, but index {floor} was committed before the call");
    }

    /// <summary>Writes with a Clerk of another cluster. If the write ran, no call would explain it.</summary>
    public async Task IntrudeAsync(Job job)
    {
        job.Announce("write with a Clerk of another cluster");
        using var stranger = new Clerk(job.Client.Platform, job.Connection.Options with
        {
            ClusterId = "other",
            OperationTimeout = configuration.ElectionTimeout * 3,
            Observer = null,
        });
        try
        {
            await stranger.ExecuteAsync(KvRequest.Put("a", job.Draw.Value()), job.Token);
            job.Require(false, Property, "succeeds");
        }
        catch (ClerkRefusedException refused)
        {
            job.Outcome = $": {refused.Message}";
        }
    }
}
