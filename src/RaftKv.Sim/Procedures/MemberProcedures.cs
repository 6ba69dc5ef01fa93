using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary><c>client member</c> and <c>client transfer</c>, in a store without shards.</summary>
internal sealed class MemberProcedures(Site site)
{
    private List<Machine> Nodes => site.Cluster.Nodes;

    public bool Change()
    {
        if (site.Cluster.Shards > 0)
            return false;
        var (node, spare) = (site.Pick(Nodes), site.Spare());
        if (site.Cluster.Learner is { } learner && spare is not null && site.Choose.Choose("the learner", 3) == 0)
        {
            MoveLearner(learner, spare);
            return true;
        }

        var mustGrow = Nodes.Count == 1 || (Nodes.Count == 2 && !site.Reorders());
        switch (mustGrow ? 0 : site.Choose.Choose("change", 4))
        {
            case 0 when spare is not null:
                do
                    Add(site.Spare()!);
                while (Nodes.Count == 2 && !site.Reorders());
                break;
            case 1:
                Remove(node);
                break;
            case 2 when spare is not null && Nodes.Count >= 3:
                Move(node, spare);
                break;
            default:
                site.Say($"transfers the leadership to {node.Address}");
                site.Insist("client transfer", clerk => clerk.TransferLeadershipAsync(node.Id).AsTask());
                break;
        }

        return true;
    }

    /// <summary>Adds a new node. If that fails, the operator removes it and begins again with another id.</summary>
    public void Add(Machine machine)
    {
        var attempts = 0;
        site.LetCatchUp(machine, () => site.Insist("client member add", () => TryAdd(machine, promotions: ++attempts)));
    }

    /// <summary>Adds a new node, and does not wait until it has any entry.</summary>
    public void AddLearner(Machine machine)
    {
        machine.Stop();
        machine.Id = site.NewId();
        machine.Directory = site.NewDirectory();
        site.Say($"adds the learner {machine.Id} at {machine.Address}");
        site.Provision(machine);
        site.Serve(machine, joins: true);
        Insist(new(MemberChangeKind.AddLearner, machine.Member.Id, machine.Address), MemberRole.Learner);
    }

    /// <summary>Promotes the cluster's learner, or demotes a voter.</summary>
    public void ChangeVote(Machine machine, MemberChangeKind kind)
    {
        site.Say($"asks for the change {kind} {machine.Member.Id}");
        if (kind == MemberChangeKind.Promote)
            site.LetCatchUp(machine, () => Insist(new(kind, machine.Member.Id), MemberRole.Voter));
        else
            Insist(new(kind, machine.Member.Id), MemberRole.Learner);
        NoteVote(machine, kind);
    }

    /// <summary>Counts on such a change from now on. With shards, a node keeps its votes in those.</summary>
    public void NoteVote(Machine machine, MemberChangeKind kind)
    {
        if (kind == MemberChangeKind.Promote)
        {
            site.Cluster.Learner = null;
            Nodes.Add(machine);
        }
        else if (site.Cluster.Shards == 0)
        {
            Nodes.Remove(machine);
            site.Cluster.Learner = machine;
        }
    }

    private void Insist(MemberChange change, MemberRole role) => site.Insist($"the change {change.Kind}", async clerk =>
    {
        var before = await clerk.ChangeMembersAsync([]);
        if (before.Find(change.Id)?.Role != role)
            await SettledChange.MakeAsync(clerk, change, force: false, default);
    });

    /// <summary>A far node may not catch up within one time-out. The command then advises to promote again.</summary>
    private bool TryAdd(Machine machine, int promotions)
    {
        machine.Stop();
        (machine.Id, machine.Directory) = (site.NewId(), site.NewDirectory());
        site.Say($"adds node {machine.Id} at {machine.Address}");
        site.Provision(machine);
        StartNew(machine);
        var added = new MemberChange(MemberChangeKind.AddLearner, machine.Member.Id, machine.Address);
        Configuration? members = null;
        site.Ask(async clerk =>
        {
            await SettledChange.MakeAsync(clerk, added, force: false, default);
            for (; members is null && promotions > 0; promotions--)
                members = await SettledChange.PromoteAsync(clerk, added.Id, TextWriter.Null, default);
        });
        if (members is null)
        {
            // It may have its vote already. Then its removal needs it.
            // The address may also belong to the id of an earlier attempt, whose request has taken effect late.
            Remove(member => member.Address == machine.Address);
            site.Settle();
            machine.Stop();
            return false;
        }

        Promise.Placement.Require(members.IsVoter(added.Id), $"after `member add`, {added.Id} is not in {members}");
        Nodes.Add(machine);
        return true;
    }

    public void Remove(Machine machine)
    {
        site.Say($"removes node {machine.Id} at {machine.Address}");
        // The others are a majority without it.
        if (site.Cluster.Shards == 0 && Nodes.Count >= 3 && machine.Node is not null && site.Reorders())
        {
            site.Settle();
            machine.Stop();
        }

        Remove(machine.Member.Id);
        Nodes.Remove(machine);
        // The node may have been the only one that the others knew to have committed its removal.
        site.Settle();
        machine.Stop();
    }

    /// <summary>Removes an id from the first group, if it is there.</summary>
    public void Remove(NodeId id) => Remove(member => member.Id == id);

    private void Remove(Func<Member, bool> isUnwanted) => site.Insist("client member remove", async clerk =>
    {
        var before = await clerk.ChangeMembersAsync([]);
        foreach (var id in before.Members.Where(isUnwanted).Select(member => member.Id))
        {
            var after = await SettledChange.MakeAsync(clerk, new(MemberChangeKind.Remove, id), force: false, default);
            Promise.Placement.Require(after.Find(id) is null, $"after `member remove`, {id} is in {after}");
        }
    });

    /// <summary>The command waits for its node, so the node may still be starting.</summary>
    private void StartNew(Machine machine)
    {
        if (!site.Reorders())
        {
            site.Serve(machine, joins: true);
            return;
        }

        Site.Assign(machine, site.Cluster);
        machine.Start(shards: 0, joins: true, Nodes);
        machine.Host.Exit();
        site.World.After(site.DrawDelay(), machine.Host.StartIfDown);
    }

    private void Move(Machine from, Machine to)
    {
        site.Settle();
        CopyNode(from, to);
        Nodes[Nodes.IndexOf(from)] = to;
        if (!site.HasFaults && site.Often("starts too early"))
        {
            site.Serve(to);
            site.Health.RequireFailure(to, "address", $"the cluster knows it at {from.Address}");
            to.Stop();
        }

        AnnounceMove(to);
        site.Serve(to);
        site.Settle();
    }

    private void MoveLearner(Machine from, Machine to)
    {
        site.Troubles.HelpLearner();
        CopyNode(from, to);
        site.Cluster.Learner = to;
        AnnounceMove(to);
        site.Serve(to, joins: true);
    }

    private void CopyNode(Machine from, Machine to)
    {
        site.Say($"moves node {from.Id} from {from.Address} to {to.Address}");
        from.Stop();
        (to.Id, to.Directory) = (from.Id, site.NewDirectory());
        to.Protocol = from.Protocol;
        from.Files.CopyTo(to.Files);
    }

    private void AnnounceMove(Machine to) => site.Insist("client member move", (Clerk clerk) => SettledChange.MakeAsync(
        clerk, new(MemberChangeKind.Move, to.Member.Id, to.Address), force: false, default).AsTask());
}
