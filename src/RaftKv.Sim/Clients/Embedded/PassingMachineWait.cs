using System.Text;
using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Lets the state machines of one program, or of all, wait for disk space. A client must fare no worse than if those
/// programs had exited. When the space is back, all must go on by themselves.
/// </summary>
internal sealed class PassingMachineWait(EmbeddedCluster cluster, IDecisions choose)
{
    /// <summary>A call of these machines takes up to two seconds even with space.</summary>
    private static readonly TimeSpan _longestCall = TimeSpan.FromSeconds(2);

    public void Run()
    {
        var group = Swarm.Pick(choose, "group", [.. cluster.Groups]);
        cluster.Write(group, "key", "before");
        var first = Swarm.Often(choose, "hits the leader")
            ? cluster.Programs.FirstOrDefault(program => Leads(program, group), cluster.Programs[0])
            : choose.One(cluster.Programs, "full");
        var full = choose.Choose("all disks", 4) == 0 ? cluster.Programs : [first];
        Array.ForEach(full, program => program.IsMachineDiskFull = true);

        // A command begins the wait, and a later one meets it.
        cluster.Insist($"the wait of {first.Host}", () =>
        {
            RequireQuickAnswer(first, group, limit: (3 * _longestCall) + (4 * cluster.ElectionTimeout));
            return first.Node!.Find(group)!.Owner.LackOfSpace is not null;
        });
        Promise.MachineWaits.Require(HasFault(first), $"the status of {first.Host} hides that it waits");
        RequireQuickAnswer(first, group, limit: TimeSpan.Zero);
        var read = cluster.Run(first.Host, _ => first.ReadAsync(group, "key"));
        Promise.MachineWaits.Require(!read.IsAnswered, $"{first.Host} waits, and reads {read.Value}");
        if (full.Length == 1)
            RequireServiceOfOthers(first, group);

        if (Swarm.Often(choose, "restart on the full disk"))
            first.Start();
        cluster.World.Sleep(cluster.ElectionTimeout * choose.Choose("length", 4));
        Array.ForEach(full, program => program.IsMachineDiskFull = false);
        cluster.AwaitStart(cluster.Programs);
        cluster.Write(group, "key", "after");
        foreach (var program in cluster.Programs)
        {
            var value = cluster.Read(program, group, "key");
            Promise.MachineWaits.Require(value == "after", $"{program.Host} reads {value} after the wait");
            cluster.Insist($"the health of {program.Host}", () => !HasFault(program));
        }
    }

    private static bool Leads(EmbeddedProgram program, GroupId group) =>
        program.Node!.Find(group)!.Raft.Role == Role.Leader;

    private bool HasFault(EmbeddedProgram program) => cluster.FaultsOf(program).Count > 0;

    private void RequireQuickAnswer(EmbeddedProgram program, GroupId group, TimeSpan limit)
    {
        var (status, duration) = cluster.Run(program.Host, async platform =>
        {
            var began = platform.Time.GetTimestamp();
            var outcome = await program.SubmitAsync(group, Encoding.UTF8.GetBytes("other=full"));
            return (outcome, platform.Time.GetElapsedTime(began));
        });
        Promise.MachineWaits.Require(duration <= limit, $"{program.Host} answers {status} only after {duration}");
    }

    private void RequireServiceOfOthers(EmbeddedProgram full, GroupId group)
    {
        var limit = (10 * cluster.ElectionTimeout) + (3 * _longestCall);
        Promise.MachineWaits.Require(
            cluster.World.RunUntil(() => !Leads(full, group), limit), $"{full.Host} waits, and keeps leading {group}");
        foreach (var other in cluster.Programs.Where(program => program != full))
        {
            cluster.Insist($"a write through {other.Host}", () => cluster.Run(
                cluster.Client, platform => cluster.TryProposeAsync(platform, other, group, "key=meanwhile")));
        }
    }
}
