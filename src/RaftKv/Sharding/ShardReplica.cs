using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Sharding;

/// <summary>
/// One shard on one node. Its leader changes the members of the shard until they are those of the map, or changes the
/// map if a node has no room. The other nodes ask the members whether they have become one, or are one no longer.
/// A node accepts a shard only if its heap can hold it beside the shards that it has, and those on their way.
/// </summary>
internal sealed class ShardReplica(ShardHost host, int shard)
{
    private readonly BackgroundJob _following = new(host.Background);

    // Whether the shard counts on a vote for which this node lacks the data; null: its leader has not said so yet.
    private bool? _owesVote;

    // The memory of the shard's keys when it set out for this node; 0: it is not on its way; null: unknown.
    private long? _arrivingBytes;

    /// <summary>The server; <see langword="null"/> if the shard does not run here.</summary>
    public KvServer? Server { get; private set; }

    /// <summary>Whether the shard counts on the vote of this replica, which has no data.</summary>
    public bool HasLostData => _owesVote == true && IsBlank;

    /// <summary>Whether this node cannot vote in the shard, and cannot rule out that the shard counts on it.</summary>
    public bool MayOweVote => _owesVote != false && !Votes;

    /// <summary>The memory that the shard will still take here; <see langword="null"/> while that is unknown.</summary>
    public long? MissingBytes => (Server, _arrivingBytes) switch
    {
        (null, var bytes) => bytes ?? 0,
        (_, null) => null,
        ({ } server, { } bytes) => Math.Max(0, bytes - server.Memory.ShardBytes),
    };

    private bool IsBlank => Server is { Replica.Raft.IsBlank: true };

    private bool Votes => Server?.Replica.Raft is { } raft && raft.Configuration.IsVoter(raft.Id);

    /// <summary>Starts the server.</summary>
    /// <param name="id">The id of the replica.</param>
    /// <param name="start">Whether there may be no data.</param>
    public async Task StartAsync(NodeId id, FirstStart start)
    {
        if (start == FirstStart.Joins)
            Moments.Reach(Moment.ShardArrives);
        var (group, options) = (host.GroupOf(shard), host.Options);
        var replica = host.ReplicaOptions;
        replica = replica with { Raft = replica.Raft with { Id = id }, FirstStart = start };
        Server = await KvServer.StartAsync(
            host.Node, group, replica, options.KeyValue,
            options.Observer is { } observer ? machine => observer(group, machine) : null);
        Server.Memory.Shard = host.Loads.Shard(shard);
        Server.Replica.Failed += host.Fail;
        options.Started?.Invoke(Server);
    }

    /// <summary>Takes the next step towards the map. Does nothing while the last one is in progress.</summary>
    public void Follow(ShardMap map) => _following.Start(_ => FollowAsync(map));

    private async Task FollowAsync(ShardMap map)
    {
        try
        {
            var isWanted = map.Shards[shard - 1].Contains(host.Node.Options.Id.Value);
            if (Votes || (!isWanted && !IsBlank))
            {
                _owesVote = false;
                _arrivingBytes = 0;
            }

            if (Server is { Replica: { Raft: { Role: Role.Leader } raft } replica })
            {
                if (FindSmallLearner(map, replica) is var (node, lack))
                {
                    await host.Calls.TakeMoveBackAsync(shard, raft.Configuration, node, lack);
                }
                else if (ShardPlacement.Changes(map, shard, raft.Configuration).Count > 0)
                {
                    await MoveAsync(map, replica);
                }
            }
            else if (isWanted != Server is not null || Server?.Replica.Raft.Leader == NodeId.None
                || _owesVote is null || MissingBytes is null)
            {
                await CheckMembershipAsync(isWanted);
            }
        }
        catch (ClerkException)
        {
            // The shard has no leader now.
        }
        catch (ObjectDisposedException)
        {
            // The node is stopping.
        }
    }

    /// <summary>An old map would move the shard back, and its new nodes would delete their copies.</summary>
    private async Task MoveAsync(ShardMap map, Replica<KvResult> leader)
    {
        if (!await host.Calls.IsNewestAsync(map) || leader.IsStopped || leader.Raft.Role != Role.Leader)
            return;
        if (ShardPlacement.Changes(map, shard, leader.Raft.Configuration) is not { Count: > 0 } changes)
            return;
        Moments.Reach(Moment.ShardMoves);
        await leader.ChangeMembershipAsync(changes);
    }

    /// <summary>Finds a node that the map wants, and that would wait for the shard until it gets more memory.</summary>
    private (int Node, string Lack)? FindSmallLearner(ShardMap map, Replica<KvResult> leader)
    {
        foreach (var member in leader.Raft.Configuration.Members)
        {
            var node = ReplicaId.NodeOf(member.Id).Value;
            if (map.Shards[shard - 1].Contains(node) && host.Node.Peers.LackOfMemory(member.Id, leader) is { } lack)
                return (node, lack);
        }

        return null;
    }

    private async Task CheckMembershipAsync(bool isWanted)
    {
        var members = await host.Calls.MembersOfAsync(shard);
        var own = members.Members.FirstOrDefault(
            member => ReplicaId.NodeOf(member.Id) == host.Node.Options.Id).Id;
        // A learner that has its data may hear of its promotion a little later than this.
        if (Server is null || IsBlank || _owesVote != false)
            _owesVote = members.IsVoter(own);
        if (Server is null)
        {
            if (isWanted && own != NodeId.None && await TryReserveAsync(members, own))
                await StartAsync(own, FirstStart.Joins);
        }
        else if (Server.Replica.Raft.Id is var id && own != id && members.HighestId >= id)
        {
            // The members never use this id again, so nobody needs its votes.
            var server = Server;
            Server = null;
            _arrivingBytes = 0;
            Moments.Reach(Moment.ShardLeaves);
            await host.Node.DeleteGroupAsync(host.GroupOf(shard));
            server.Dispose();
        }
        else
        {
            // The node has restarted while the shard was on its way.
            _arrivingBytes ??= await MeasureAsync(members);
        }
    }

    /// <summary>Reserves the memory for a shard that shall come here. Without enough, it takes the move back.</summary>
    private async Task<bool> TryReserveAsync(Configuration members, NodeId own)
    {
        // The node has lost its directory. Only a running replica can show that to the leader.
        if (members.IsVoter(own))
            return true;
        if (await MeasureAsync(members) is not { } bytes || host.PromisedBytes is not { } promised)
            return false;
        var room = new NodeCapacity(QuotaBytes: 0, host.Node.Memory.LimitBytes);
        if (room.WhyTooSmallFor(new StoreSize(QuotaBytes: 0, promised + bytes)) is not { } lack)
        {
            _arrivingBytes = bytes;
            return true;
        }

        if (!host.HasFormerShard)
            await host.Calls.TakeMoveBackAsync(shard, members, host.Node.Options.Id.Value, lack);
        return false;
    }

    private async Task<long?> MeasureAsync(Configuration members) =>
        host.Node.Memory.LimitBytes == 0 ? 0 : await host.Calls.MemoryOfAsync(shard, members);
}
