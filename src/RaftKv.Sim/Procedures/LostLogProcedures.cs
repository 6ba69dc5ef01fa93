using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A job takes <c>*.log</c> out of the data directories, or a disk zeroes the end of a log. A node that refuses to
/// start gets its files back. One that starts must keep all its promises, which the checks of Raft see to.
/// </summary>
/// <param name="site">The site.</param>
/// <param name="backups">Saves and checks backups.</param>
/// <param name="tryStart">Starts a node with its usual options, and returns its refusal.</param>
internal sealed class LostLogProcedures(Site site, BackupProcedures backups, Func<Machine, IOException?> tryStart)
{
    private List<Machine> Nodes => site.Cluster.Nodes;

    public bool Lose()
    {
        // A node with one other member would wait for ever for its repair.
        if (Nodes.Count == 2)
            return false;
        site.Settle();
        switch (site.Choose.Choose("lost log", 4))
        {
            case 0:
                DeleteWhileStopped(site.Pick(Nodes));
                break;
            case 1:
                DeleteWhileRunning(site.Pick(Nodes));
                break;
            case 2:
                DeleteEverywhere();
                break;
            default:
                ZeroAfterOrderlyStop(site.Pick(Nodes));
                break;
        }

        return true;
    }

    private static bool IsWithdrawn(Machine node) => node.Server is { Replica.Raft.IsWithdrawn: true };

    private static void PutBack(Machine node, DataFiles taken)
    {
        // A node that has given up a later segment no longer needs these, and they would leave a gap.
        if (node.Files.LogNames is [var oldest, ..] && taken.Names.All(name => NumberOf(name) + 1 < NumberOf(oldest)))
            return;
        foreach (var name in taken.Names)
            taken.MoveTo(node.Files, name);

        static long NumberOf(string name) => SegmentHeader.TryParseName(name, out var sequence) ? sequence : 0;
    }

    private void DeleteWhileStopped(Machine node)
    {
        site.Say($"stops {node.Address}, and finds its log deleted");
        node.Stop();
        Restart(node, TakeLog(node));
    }

    private void DeleteWhileRunning(Machine node)
    {
        site.Say($"finds that a job has deleted the log of the running {node.Address}");
        // A crash would start it again, perhaps with --join, which allows an empty directory.
        node.FirstStart = FirstStart.Refused;
        node.Refused = _ => { };
        var taken = TakeLog(node);
        RequireNotice([node]);
        node.Stop();
        Restart(node, taken);
    }

    private void DeleteEverywhere()
    {
        // A crash would take the last copy with it.
        site.Stabilize();
        backups.Finish();
        site.Say("finds that a job has deleted the logs of all running nodes, and saves a backup");
        var taken = Nodes.ToDictionary(node => node, TakeLog);
        RequireNotice(Nodes);
        SaveLastCopy();
        if (Nodes.TrueForAll(IsWithdrawn))
            site.Situations.Reach(Situation.BackupFromMemory);
        site.InAnyOrder(Nodes, node => node.Stop());
        site.InAnyOrder(Nodes, node => StartWith(node, taken[node]));
    }

    private void SaveLastCopy()
    {
        if (site.Clerks?.Store.Users is not { } users || !Nodes.Exists(NeverLearnsUsers))
        {
            backups.Insist();
            return;
        }

        site.Say("uses the certificate of a node, because a node has not learned the users since its start");
        users.HostWithNodeCertificate = site.Vault.Address;
        backups.Insist();
        users.HostWithNodeCertificate = null;

        static bool NeverLearnsUsers(Machine node) => IsWithdrawn(node)
            && node.Server!.Node.Clients.Of(GroupId.First) is { } access && access.PermitsAdministration(null) is null;
    }

    private void ZeroAfterOrderlyStop(Machine node)
    {
        site.Say($"stops {node.Address} in order");
        var earlier = StopRecordOf(node);
        node.StopInOrder();
        var intact = node.FilesIn(site.NewDirectory());
        // After a fault during the stop, the loss cannot be noticed.
        if (!StopRecordOf(node).SequenceEqual(earlier) && site.Often("zeros"))
        {
            var name = node.Files.LogNames[^1];
            var bytes = node.Files.Read(name);
            intact.Write(name, bytes);
            var first = SegmentHeader.LengthOf(bytes);
            var used = DataFiles.LastBatchIn(name, bytes).End - first;
            var offset = first + site.Choose.Choose("place", Math.Max(1, used));
            site.Say($"finds zeros in {name} from offset {offset} on");
            bytes.AsSpan(offset).Clear();
            node.Files.Write(name, bytes);
            site.Cluster.NoteDamage(node);
        }

        Restart(node, intact);

        static byte[] StopRecordOf(Machine node) => node.Files.Has(StopFile.Name) ? node.Files.Read(StopFile.Name) : [];
    }

    private DataFiles TakeLog(Machine node)
    {
        var taken = node.FilesIn(site.NewDirectory());
        foreach (var name in node.Files.LogNames)
            node.Files.MoveTo(taken, name);
        node.LostLogIn = node.Host.Generation;
        site.Cluster.NoteDamage(node);
        return taken;
    }

    /// <summary>A snapshot and a new segment may replace the files in time. Then nothing is lost.</summary>
    private void RequireNotice(IReadOnlyList<Machine> nodes)
    {
        var isCalm = !site.HasFaults;
        site.World.Sleep(NodeDirectory.CheckInterval + site.ElectionTimeout);
        foreach (var node in nodes)
        {
            if (!IsWithdrawn(node))
            {
                Promise.LostFiles.Require(
                    !isCalm || node.Files.LogNames is not [], $"{node.Address} goes on without a log");
                continue;
            }

            site.Situations.Reach(Situation.LostLogNoticed);
            Promise.LostFiles.Require(
                KnownCluster.ServersOf(node).All(server => server.Replica.Raft.Leader == NodeId.None),
                $"{node.Address} leads or follows without its log");
            Promise.Health.Require(
                !isCalm || site.Health.Live(node).IsHealthy, $"{node.Address} is not alive, so it would be restarted");
            if (isCalm)
                site.Health.RequireFailure(node, "data", "its log is deleted");
        }
    }

    private void Restart(Machine node, DataFiles lost)
    {
        var canRepair = site.Cluster.Shards == 0 && Nodes.Count >= 3 && node.Files.DataNames is not [];
        if (tryStart(node) is not { } refusal)
            return;
        Promise.Repair.Require(!canRepair, $"{node.Address} does not repair itself: {refusal.Message}");
        StartWith(node, lost);
    }

    private void StartWith(Machine node, DataFiles lost)
    {
        PutBack(node, lost);
        foreach (var replica in site.Cluster.Groups[0].ReplicasOf(node.Id))
            replica.IsRepaired = false;
        var refusal = tryStart(node);
        Promise.LostFiles.Require(refusal is null, $"{node.Address} has its files back, but says: {refusal?.Message}");
    }
}
