using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives a node in each stage of its cluster's life any message of this life or another. Two lives rarely meet in a
/// seed, and a message that is dropped without a reason only looks lost.
/// </summary>
internal sealed class LifeDrill(Rig rig)
{
    private static readonly ulong _own = LifeStamp.LifeFrom(4);
    private static readonly ulong _other = LifeStamp.LifeFrom(8);
    private static readonly NodeId _sender = new(2);
    private static readonly Term _term = new(1);
    private static readonly SnapshotId _earlier = new(new(2), _term);
    private static readonly LogEntry _proposal = new(new(3), _term, EntryKind.NoOp, LifeProposals.Encode(_own));

    private readonly LabReplica _lab = new(rig);

    /// <summary>In the stage <c>Older</c>, the log has entries from a release without lives.</summary>
    private enum Stage { Founded, Restored, Older, Proposed, Committed }

    public async Task RunAsync()
    {
        await _lab.StartAsync(members: 3);
        await AdmitAsync();
        foreach (var stage in Enum.GetValues<Stage>())
        {
            await EnterAsync(stage);
            for (var messages = 0; messages < 20; messages++)
                await JudgeAsync(stage);
        }

        await new LateLifeDrill(rig).RunAsync();
    }

    private static Message Append(SnapshotId previous, params LogEntry[] entries) =>
        new(_sender, LabReplica.Self, _term, 1, new AppendEntries(previous.Index, previous.Term, default, entries, 1));

    private async Task EnterAsync(Stage stage)
    {
        if (stage is Stage.Restored or Stage.Committed)
            await _lab.FollowAsync(_sender, _term);
        if (stage == Stage.Restored)
            _lab.Replica.Snapshots.TakeNow();
        if (stage == Stage.Older)
            await _lab.FollowAsync(_sender, _term, [1]);
        if (stage == Stage.Proposed)
            await _lab.ReceiveAsync(Append(_earlier, _proposal));
        await rig.SleepAsync(Rig.Moment);
    }

    private async Task JudgeAsync(Stage stage)
    {
        var disk = new LabDisk(rig).Disk;
        // A file from before a recovery says nothing about this cluster.
        var outdated = new LifeFile(~_lab.Raft.Configuration.Founding, _other, _proposal.Index);
        var life = _lab.NewLife(disk, rig.Any(default, outdated));
        var theirs = rig.Any(0UL, _own, _other, _other);
        var stamp = theirs != 0 && rig.OneIn(2) ? LifeStamp.Bound(theirs) : LifeStamp.Proposed(theirs);
        var group = new GroupId(rig.Any(0, 0, 1));
        var own = new SnapshotId(_proposal.Index, _term);
        var named = rig.Any(own, own, new(own.Index, _term.Next), new(own.Index.Next, _term));
        var message = rig.Any(
            Append(named), Append(_earlier, _proposal with { Index = named.Index, Term = named.Term }),
            new(_sender, LabReplica.Self, _term, 1, new InstallSnapshot(named, 0, 0, default)),
            new(_sender, LabReplica.Self, _term, 1, new RequestVote(named.Index, named.Term)),
            new(_sender, LabReplica.Self, _term, 1, new PreVote(named.Index, named.Term)),
            new(_sender, LabReplica.Self, _term, 1, new VoteReply(true)));
        var bringsData = message.Kind is MessageKind.AppendEntries or MessageKind.InstallSnapshot;
        var asksForVote = message.Kind is MessageKind.RequestVote or MessageKind.PreVote;
        var skipsProposal = bringsData && (group != GroupId.First || message.Kind == MessageKind.InstallSnapshot);
        var bound = stage switch
        {
            Stage.Founded or Stage.Restored => stamp.IsBound && skipsProposal ? theirs : 0,
            Stage.Older => stamp.IsBound ? theirs : 0,
            Stage.Proposed => stamp == LifeStamp.Bound(_own) ? _own : 0,
            _ => _own,
        };
        var verdict = stage switch
        {
            Stage.Restored when stamp.IsBound && asksForVote => LifeVerdict.Drop,
            Stage.Proposed when theirs == _other && group != GroupId.First => LifeVerdict.Drop,
            Stage.Proposed when theirs == _other && bringsData && named == own => LifeVerdict.Refuse,
            Stage.Committed when theirs == _other && stamp.IsBound => LifeVerdict.Refuse,
            Stage.Committed when theirs == _other && message.Kind != MessageKind.VoteReply => LifeVerdict.Drop,
            _ => LifeVerdict.Pass,
        };
        rig.Note($"in stage {stage}, {group} gets {message.Kind} with {stamp}");
        rig.Equal("the verdict on a message", life.Judge(group, message, stamp), verdict);
        rig.Equal("the stored life", (await LifeFile.ReadAsync(disk)).Life, bound);
        if (bound != 0 && bound == theirs)
            await SaveSlowlyAsync(group, message, stamp, couldForget: stage < Stage.Proposed || group != GroupId.First);
    }

    /// <summary>Until its life is durable, a node applies nothing of it, and stores only what names it.</summary>
    private async Task SaveSlowlyAsync(GroupId group, Message message, LifeStamp stamp, bool couldForget)
    {
        var life = _lab.NewLife(rig.Platform.Disk);
        rig.Equal("whether a message is dropped", life.Judge(group, message, stamp) == LifeVerdict.Drop, couldForget);
        rig.Require(!life.MayApply(_proposal), "a life begins before it is durable");
        await rig.SleepAsync(Rig.Moment);
        rig.Require(life.MayApply(_proposal), "a durable life does not begin");
    }

    /// <summary>A blank group belongs to the cluster of the node's other data, or else to its first caller.</summary>
    private async Task AdmitAsync()
    {
        var disk = new LabDisk(rig).Disk;
        var options = new LabCluster(rig, 3).OptionsOf(1);
        var founders = options.Replica.FirstStart.Configuration!;
        var hasData = rig.OneIn(2);
        if (hasData)
            await RaftNode.FoundAsync(options.ClusterId, LabReplica.Self, founders, options.Storage, disk);
        using var node = new RaftNode(options.Node, rig.Platform with { Disk = disk });
        var group = new GroupId(1);
        await CallAsync(founding: 1, new Term(1));
        var replica = await node.StartGroupAsync(group, options.Replica with { FirstStart = FirstStart.Joins }, _lab);
        await CallAsync(founding: 2, new Term(2));
        await CallAsync(founders.Founding, new Term(3));
        await CallAsync(founding: 0, new Term(1));
        await CallAsync(founding: 3, new Term(4));
        rig.Equal("the term of a blank group", replica.Raft.Term, new Term(hasData ? 3 : 2));

        async Task CallAsync(ulong founding, Term term)
        {
            var self = new RpcIdentity(options.ClusterId, _sender) { Founding = founding };
            using var link = new PeerLink(rig.Platform, self, LabReplica.Self, options.Address, options.Rpc);
            link.Send(new Message(_sender, LabReplica.Self, term, 1, default(AppendEntries)), group);
            await rig.SleepAsync(Rig.Moment);
        }
    }
}
