using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// The operator founds a cluster twice with equal options, or restores one file twice, and one member misses the second
/// time. That happens on three further machines, which the site's clients do not know.
/// </summary>
internal sealed class SecondIncarnationProcedures(Site site, BackupProcedures backups)
{
    private const string Key = "life";

    private Machine[]? _machines;

    public bool Repeat()
    {
        RequireOneLife();
        _machines ??= [.. Enumerable.Range(1, 3).Select(id => site.NewMachine($"twice{id}", id))];
        var nodes = site.Shuffled(_machines);
        var (others, absent) = (nodes[..2], nodes[2]);
        // A backup may have an alarm, which would refuse the writes.
        var mayRestore = backups.Saved.Count > 0 && site.Configuration.Etcd?.Space is null;
        var backup = mayRestore && site.Often("restore") ? site.Pick(backups.Saved) : null;
        var crashesEarly = site.Often("crashes early");
        site.Say($"{(backup is null ? "founds a cluster" : "restores a backup")} twice, once without {absent.Address}");
        Create(nodes, backup);
        site.InAnyOrder(nodes, node => node.Serve());
        if (crashesEarly)
            CrashNearProposal(absent);
        // A node that has nothing but the backup elects no node with a life, so the others need the third vote.
        if (crashesEarly && backup is not null && HasOnlyOneSeenLeader(others))
            absent.Serve();
        Write(others, "first", count: 1, reserve: absent);
        if (!crashesEarly)
            AwaitCatchUp(absent, others);
        if (!crashesEarly && site.Often("repeats the set-up"))
            RepeatSetUp(site.Often("two") ? others : others[..1], absent, backup);
        site.InAnyOrder(nodes, node => node.Stop());

        Create(others, backup);
        // After a second founding, the manual lets a node of the first life win. After a second restore, it must not.
        var startsEarly = backup is not null && site.Reorders();
        site.InAnyOrder(others, node => node.Serve());
        if (startsEarly)
        {
            site.World.Await(
                "the founders' questions", () => !others.Any(node => node.Server!.Node.Incarnations.IsAsking));
            absent.Serve();
        }

        Write(others, "second", count: 4);
        if (!startsEarly)
            absent.Serve();
        site.World.Sleep(site.ElectionTimeout * 4);
        RequireOneHistory(absent, others, mayJoin: crashesEarly);
        Array.ForEach(nodes, node => node.Stop());
        return true;
    }

    /// <summary>Founders lose their disks, and their set-up runs again. They must stay out.</summary>
    private void RepeatSetUp(Machine[] wiped, Machine witness, Backup? backup)
    {
        site.Insist("the record of the first starts", () =>
            witness.Server!.Replica.Raft.Configuration.Members.All(member => FirstStarts.HasRun(member)));
        site.Say($"repeats the set-up of {string.Join(" and ", wiped.Select(node => node.Address))}");
        Create(wiped, backup);
        var refused = new List<Machine>();
        site.InAnyOrder(wiped, node => node.Start(0, joins: false, [], _ => refused.Add(node)));
        site.World.Await("the exit of the founders", () => wiped.All(refused.Contains) || wiped.Any(TakesPart));
        Promise.LostData.Require(!wiped.Any(TakesPart), "a founder takes part again without its data");
        site.Situations.Reach(Situation.FounderSetUpAgain);

        static bool TakesPart(Machine node) => node.Server?.Node.HasEnteredCluster == true;
    }

    /// <summary>The members of the site's cluster agree on a life.</summary>
    private void RequireOneLife()
    {
        site.Settle();
        site.Insist("the agreement on an incarnation", () =>
        {
            ulong[] lives =
                [.. site.Cluster.Nodes.Where(KnownCluster.IsVoter).Select(node => node.Server!.Node.Incarnation)];
            Promise.Identity.Require(
                lives.Where(life => life != 0).Distinct().Count() <= 1, $"{site.Cluster} has several incarnations");
            return lives.Length < 2 || !lives.Contains(0UL);
        });
    }

    private void Create(Machine[] nodes, Backup? backup)
    {
        var founders = new Configuration(_machines!.Select(node => node.Member));
        foreach (var node in nodes)
        {
            Site.Upgrade(node);
            node.Directory = site.NewDirectory();
            if (backup is null)
            {
                node.Run(platform => RaftNode.FoundAsync(
                    SimCluster.ClusterId, node.Member.Id, founders, node.Options.Storage, platform.Disk,
                    site.Cluster.Shards));
                continue;
            }

            node.FilesIn(RestoreProcedures.Source).Write(RestoreProcedures.Name, backup.Bytes);
            // Any two nodes must be a majority of each shard.
            int? copies = backup.Shards > 0 ? founders.Members.Count : null;
            node.Run(platform =>
                RestoreProcedures.RunAsync(node, platform, founders, bump: null, copies));
        }
    }

    /// <summary>Stops a node between the first leader's entry and the moment at which its life is durable.</summary>
    private void CrashNearProposal(Machine node)
    {
        var raft = node.Server!.Replica.Raft;
        var origin = LogIndex.Max(raft.Snapshot.Index, new LogIndex(1));
        site.World.Await($"the first entry on {node.Address}", () => raft.LastIndex > origin);
        site.World.Sleep(site.Choose.Between("delay", TimeSpan.Zero, site.Configuration.Faults.FlushLatency * 8));
        node.Stop();
    }

    private static bool HasOnlyOneSeenLeader(Machine[] nodes) =>
        nodes.Select(node => node.Server!.Replica.Raft).Count(raft => raft.LastIndex > raft.Snapshot.Index) == 1;

    private void Write(Machine[] nodes, string value, int count, Machine? reserve = null)
    {
        string[] endpoints = [.. nodes.Select(node => node.Address)];
        site.Insist($"the {value} writes", () =>
        {
            // The log of a founder that waits for a leader tells the operator to start the others.
            if (reserve is { Node: null } && nodes.Any(node => node.Server!.Node.Incarnations.WaitsForLeader))
                reserve.Serve();
            return site.Ask(PutAllAsync, endpoints: endpoints) is null;
        });

        async Task PutAllAsync(Clerk clerk)
        {
            for (var i = 0; i < count; i++)
                await clerk.PutAsync($"{Key}{i}", value);
        }
    }

    private void AwaitCatchUp(Machine node, Machine[] others)
    {
        var applied = others.Max(other => other.Server!.Replica.Applied);
        site.World.Await($"the entries of {node.Address}", () => node.Server!.Replica.Applied >= applied);
    }

    /// <summary>
    /// A node that has applied an entry of the first life follows nobody. One that has not may join the second life,
    /// but then with none of its own entries.
    /// </summary>
    private void RequireOneHistory(Machine absent, Machine[] others, bool mayJoin)
    {
        var isOfSecondLife = absent.Server!.Node.Incarnation == others.Max(other => other.Server!.Node.Incarnation);
        foreach (var server in KnownCluster.ServersOf(absent))
        {
            var name = $"group {server.Group.Value} on {absent.Address}";
            Promise.Identity.Require(
                mayJoin || server.Replica.Raft.Leader == NodeId.None, $"{name} follows the second incarnation");
            var value = server.StateMachine.Read($"{Key}0") is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null;
            Promise.Identity.Require(
                value is null || value == (isOfSecondLife ? "second" : "first"),
                $"{name} has a write of the {value} incarnation, and belongs to the other one");
            var peers = others.SelectMany(KnownCluster.ServersOf).Where(peer => peer.Group == server.Group);
            Promise.Identity.Require(
                !isOfSecondLife || peers.All(peer => HaveOneState(peer, server)), $"{name} mixes two incarnations");
        }

        if (!isOfSecondLife)
            site.Situations.Reach(Situation.OtherLifeRefused);

        static bool HaveOneState(KvServer one, KvServer other) =>
            one.Replica.Applied != other.Replica.Applied || one.StateMachine.StateHash == other.StateMachine.StateHash;
    }
}
