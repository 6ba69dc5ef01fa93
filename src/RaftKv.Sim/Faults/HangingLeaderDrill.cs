using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets a Clerk read from a cluster at rest, and again while the leader hangs. A retry would hide a lost reply or a
/// missed question. So this Clerk has a long time-out for an attempt, and must not need it.
/// </summary>
internal sealed class HangingLeaderDrill(SimWorld world, SimCluster cluster, TimeSpan timeout)
{
    private const int Reads = 8;

    // In election time-outs. The Clerk asks for another leader after a tenth of an attempt.
    private const int Attempt = 30;
    private const int ToAnswer = 8;

    private int _answeredRounds;

    public void Run()
    {
        if (cluster.Leader(world.Choose) is not { Server.Replica.Raft: { Configuration: var members } raft } leader
            || members.Voters.Count < 3 || Followers(members, raft.Term) < members.Members.Count)
            return;
        var options = new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. members.Members.Select(member => member.Address)],
            AttemptTimeout = timeout * Attempt,
            OperationTimeout = Timeout.InfiniteTimeSpan,
            MaxBackoff = timeout / 4,
        };
        Clerk? clerk = null;
        var host = world.AddNode("reader", platform => clerk = new Clerk(platform, options));
        host.Start();
        host.Post(() => Read(clerk!));
        RequireAnswers(round: 1, "after they began in a cluster at rest");

        leader.Host.Pause();
        host.Post(() => Read(clerk!));
        // Only one election counts: during a second one, the Clerk may try the old leader again.
        if (world.RunUntil(() => Followers(members, raft.Term.Next) == members.Members.Count - 1, timeout * ToAnswer))
            RequireAnswers(round: 2, "after the others have replaced a leader that hangs");
    }

    private int Followers(Configuration members, Term term) => cluster.ServersOf(cluster.Current.Groups[0])
        .Select(server => server.Replica.Raft)
        .Count(raft => raft.Term == term && raft.Leader != NodeId.None && members.Find(raft.Id) is not null);

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private async void Read(Clerk clerk)
    {
        foreach (var read in Enumerable.Range(0, Reads).Select(_ => clerk.GetAsync("k0").AsTask()).ToArray())
            await read;
        _answeredRounds++;
    }

    private void RequireAnswers(int round, string since)
    {
        if (!world.RunUntil(() => _answeredRounds == round, timeout * ToAnswer))
            world.Fail("a Clerk does not wait in vain", $"reads still wait {ToAnswer} election time-outs {since}");
    }
}
