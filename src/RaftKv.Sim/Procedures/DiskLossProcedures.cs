using RaftKv.Client;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A node loses its disk, or gets an old copy of it, and the operator replaces the node. Raft cannot survive a node
/// that forgets in secret. So the node only runs without its data while it follows a leader in a calm cluster.
/// </summary>
internal sealed class DiskLossProcedures(Site site, MemberProcedures members, ShardProcedures shards)
{
    public bool Replace()
    {
        var cluster = site.Cluster;
        if (cluster.Nodes.Count < 3)
            return false;
        var kind = site.Choose.Choose("loss", 3);
        if (kind > 0)
            site.Stabilize();
        else
            site.Settle();
        var node = site.Pick(cluster.Nodes.Where(each => each != cluster.LeaderOf(0)?.Machine).ToArray());
        var voters = KnownCluster.ServersOf(node).Select(server => server.Replica.Raft)
            .Where(raft => raft.Configuration.IsVoter(raft.Id)).Select(raft => raft.Configuration.Voters.Count)
            .ToArray();
        if (voters.Length == 0 || voters.Min() < 3)
            return false;
        if (kind == 2 && cluster.Shards == 0)
            RollBack(node);
        else
            Wipe(node, startsAgain: kind > 0);
        node.Stop();
        if (cluster.Shards > 0)
        {
            shards.Leave(node);
            shards.Join(node, returns: false);
        }
        else
        {
            members.Remove(node);
            members.Add(node);
        }

        return true;
    }

    private void Wipe(Machine node, bool startsAgain)
    {
        site.Say($"finds the directory of {node.Address} empty{(startsAgain ? ", and starts it with --join" : "")}");
        node.Stop();
        node.Directory = site.NewDirectory();
        Promise.Refusal.Require(
            node.TryServe(site.Cluster.Shards, joins: false, site.Cluster.Nodes) is MissingStorageException,
            $"{node.Address} starts with an empty directory");
        if (startsAgain)
            RequireReport(node, joins: true);
    }

    private void RollBack(Machine node)
    {
        site.Say($"copies the directory of {node.Address}, and starts the node with that copy later");
        var copy = site.NewDirectory();
        node.Stop();
        node.Files.CopyTo(node.FilesIn(copy));
        site.Serve(node);
        // A full store rejects the write, but that takes an entry of the log, too.
        site.Insist("a write", () =>
            site.Ask(clerk => clerk.PutAsync("after the copy", "").AsTask()) is null or KvRejectedException);
        site.Settle();
        // If it was elected meanwhile, its stop begins an election, in which the copy would vote.
        if (site.Cluster.LeaderOf(0)?.Machine == node)
            return;
        node.Stop();
        node.Directory = copy;
        RequireReport(node, joins: false);
    }

    /// <summary>Health must report the loss, until another leader or a snapshot brings the data back.</summary>
    private void RequireReport(Machine node, bool joins)
    {
        var cluster = site.Cluster;
        var had = cluster.Groups.Select(group => group.ReplicasOf(node.Id)
            .Where(replica => !replica.Server!.Replica.IsStopped)
            .Select(replica => replica.Server!.Replica.Applied).DefaultIfEmpty().Max()).ToArray();
        cluster.Forget(node);
        site.Serve(node, joins);
        site.Insist($"the report that {node.Address} has lost data", () =>
        {
            site.World.Sleep(site.ElectionTimeout);
            var report = site.Health.Ready(node);
            site.LastProblem = report.ToJson().TrimEnd();
            if (HasAll())
                return true;
            // A node of a sharded store needs a moment to learn which shards it should have.
            Promise.Health.Require(
                !report.IsHealthy || cluster.Shards > 0, $"{node.Address} is ready without the entries that it had");
            if (report.IsHealthy || site.Health.Status() is null)
                return false;
            site.Situations.Reach(Situation.LostDataReported);
            return true;
        });

        bool HasAll() => Enumerable.Range(0, had.Length).All(group => had[group].Value == 0
            || KnownCluster.ServersOf(node)
                .Any(each => each.Group.Value == group && each.Replica.Applied >= had[group]));
    }
}
