using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// Another cluster of the same name: one whose members have the addresses of our nodes, one that takes an address of
/// ours, or a node from before a restore. <see cref="KnownGroup"/> notices whatever passes between them.
/// </summary>
internal sealed class StrangerProcedures(Site site, BackupProcedures backups, DamageProcedures damage)
{
    public bool Meet()
    {
        site.Settle();
        var nodes = site.Cluster.Nodes;
        var retired = site.ForeignTo(site.Cluster);
        switch (site.Choose.Choose("stranger", 3))
        {
            case 0 when retired.Length > 0:
                var (machine, directory, id, old) = site.Pick(retired);
                Lend(machine, $"a node of {old}", () =>
                {
                    (machine.Directory, machine.Id) = (directory, id);
                    Site.Assign(machine, old);
                    StartSlowly(machine, () => machine.Serve());
                    site.World.Sleep(site.ElectionTimeout * 2);
                });
                break;
            case 1 when nodes.Count >= 3:
                backups.Finish();
                // A backup asks the follower with the lowest id first.
                var lent = nodes.Where(node => node != site.Cluster.LeaderOf(0)?.Machine).MinBy(node => node.Id)!;
                Lend(lent, "another cluster", () =>
                {
                    Found(lent);
                    UseCommands(lent);
                });
                break;
            default:
                Call(site.Pick(nodes));
                break;
        }

        return true;
    }

    private void Call(Machine node)
    {
        site.Say($"runs another cluster that names our nodes as its members, and restarts {node.Address} slowly");
        site.InAnyOrder<Action>([node.Stop, () => Found(site.Stranger)], step => step());
        StartSlowly(node, () => site.Serve(node));
        site.World.Sleep(site.ElectionTimeout * 2);
        if (node.Server?.Node.RefusedServers.Latest.Count > 0)
            site.Situations.Reach(Situation.OtherClusterRefused);
        if (site.Cluster.Shards == 0)
        {
            MemberChange[] add = [new(MemberChangeKind.AddLearner, site.Stranger.Member.Id, site.Stranger.Address)];
            Promise.Refusal.Require(
                site.Ask(clerk => clerk.ChangeMembersAsync(add).AsTask()) is not null,
                "the cluster adds a node of another cluster");
        }

        site.Stranger.Stop();
    }

    private bool HasData(Machine node) => site.Cluster.Groups.Any(group => group.ReplicasOf(node.Id)
        .Any(replica => replica.Durable.Index.Value > 0
            && group.Members?.Find(replica.Server!.Replica.Raft.Id) is not null));

    private void StartSlowly(Machine machine, Action serve)
    {
        machine.OpenDelay = site.ElectionTimeout * 2 / 3;
        serve();
        machine.OpenDelay = TimeSpan.Zero;
    }

    /// <summary>Starts a cluster with one voter. Its term is ahead of ours, so our nodes would follow it.</summary>
    private void Found(Machine machine)
    {
        var ours = site.Cluster;
        var theirs = site.NewCluster($"the other cluster of act {site.Procedure?.Number}", ours.Shards);
        if (machine == site.Stranger)
            machine.Id = site.NewId();
        machine.Directory = site.NewDirectory();
        // A blank node belongs to the first cluster that sends it a message.
        var learners = ours.Nodes.Where(node => node != machine && HasData(node))
            .Select(node => node.Member with { Role = MemberRole.Learner });
        var founders = new Configuration([machine.Member, .. learners], new NodeId(site.NewId()));
        var term = new Term(ours.Groups.Max(group => group.HighestTerm.Value) + 3);
        site.Offline(machine, async platform =>
        {
            var (id, options) = (machine.Member.Id, machine.Options.Storage);
            await RaftNode.FoundAsync(SimCluster.ClusterId, id, founders, options, platform.Disk, ours.Shards);
            using var storage = await NodeStorage.OpenAsync(
                platform.Disk, options, new(SimCluster.ClusterId, id), isNew: false);
            foreach (var group in storage.Unopened.ToArray())
            {
                (await storage.OpenGroupAsync(group, FirstStart.Refused)).Persister.Append(
                    new(1, StorageWriteKind.HardState) { HardState = new(term, NodeId.None) });
            }

            await storage.FlushAsync();
        });
        Site.Assign(machine, theirs);
        machine.Serve();
    }

    /// <summary>Gives the address of a machine to a stranger for a while. The clients no longer have it.</summary>
    private void Lend(Machine machine, string stranger, Action meanwhile)
    {
        backups.Finish();
        site.Say($"runs {stranger} at the address of {machine.Address}");
        var own = (machine.Directory, machine.Id);
        machine.Stop();
        site.Lend(machine);
        meanwhile();
        machine.Stop();
        (machine.Directory, machine.Id) = own;
        site.Lend(null);
        site.Say($"ends {stranger} on {machine.Address}");
        foreach (var node in site.Cluster.Nodes.OrderBy(node => node != machine).Where(node => node.Node is null))
            site.Serve(node);
        if (machine == site.Cluster.Learner)
            site.Serve(machine, joins: true);
    }

    private void UseCommands(Machine lent)
    {
        var nodes = site.Cluster.Nodes;
        site.World.Sleep(site.ElectionTimeout * 2);
        if (site.Cluster.Shards == 0 && site.Often("repair"))
        {
            // The stranger says that the damaged node is its member.
            var damaged = site.Pick(nodes.Where(node => node != lent).ToArray());
            damaged.Stop();
            damage.HarmEnd(damaged);
            damaged.Start(0, joins: false, nodes, refused: _ => { });
            site.World.Sleep(site.ElectionTimeout * 3);
            damaged.Stop();
            return;
        }

        backups.Try(site.Endpoints);
        if (site.HasFaults || !nodes.Exists(node => node != lent && KnownCluster.IsVoter(node)))
            return;
        string[] all = [.. nodes.Select(node => node.Address)];
        Promise.Refusal.Require(!backups.Try(all), "a backup accepts endpoints of two clusters");
        Promise.Health.Require(
            site.Health.Status(all) is not null,
            $"`client status` passes although {lent.Address} belongs to another cluster");
    }
}
