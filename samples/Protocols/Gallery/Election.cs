using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>
/// An election by terms, as in Raft. The mistake: a voter answers before it has flushed its vote. After a power loss,
/// it votes again in the same term.
/// </summary>
public sealed class Election(bool flushesVotes)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);

    private sealed record Vote(long Term, string Candidate);

    private sealed record Granted;

    private sealed record Heartbeat(long Term);

    public void Simulate(ScenarioRun run)
    {
        var leaders = new Dictionary<long, string>();
        IReadOnlyList<SimNode> voters = [];
        voters = run.World.AddNodes("voter", 3, (node, platform) => RunVoterAsync(node, platform, voters, Elected));
        run.RunWithFaults(voters);
        run.World.RunFor(TimeSpan.FromSeconds(2));

        void Elected(Vote vote)
        {
            if (!leaders.TryAdd(vote.Term, vote.Candidate) && leaders[vote.Term] != vote.Candidate)
                run.Fail("a term has one leader", $"{leaders[vote.Term]} and {vote.Candidate} lead term {vote.Term}");
        }
    }

    private async Task RunVoterAsync(
        SimNode node, NodePlatform platform, IReadOnlyList<SimNode> voters, Action<Vote> elected)
    {
        var journal = await Journal.OpenAsync<Vote>(platform.Disk);
        var others = voters.Where(voter => voter != node).ToList();
        var voted = journal.Recovered is [.., var last] ? last : null;
        var term = voted?.Term ?? 0;
        var ledTerm = -1L;
        var heard = platform.Time.GetTimestamp();

        node.Serve<Vote>(async vote => await GrantAsync(vote) ? new Granted() : null);
        node.On<Heartbeat>((_, heartbeat) =>
        {
            if (heartbeat.Term >= term)
                (term, heard) = (heartbeat.Term, platform.Time.GetTimestamp());
        });
        while (true)
        {
            var pause = ledTerm == term ? 100 : 50 + platform.Entropy.Below(200);
            await Task.Delay(TimeSpan.FromMilliseconds(pause), platform.Time);
            if (ledTerm == term)
                others.ForEach(other => node.Send(other, new Heartbeat(term), isHeartbeat: true));
            else if (platform.Time.GetElapsedTime(heard) > _timeout)
                await CampaignAsync(new Vote(term + 1, node.Name));
        }

        async Task CampaignAsync(Vote own)
        {
            if (!await GrantAsync(own) || await node.AskAsync<Granted>(others, own, voters.Count / 2, _timeout) is null)
                return;
            ledTerm = own.Term;
            elected(own);
        }

        async Task<bool> GrantAsync(Vote vote)
        {
            if (vote.Term <= term && vote != voted)
                return false;
            (voted, term, heard) = (vote, Math.Max(term, vote.Term), platform.Time.GetTimestamp());
            journal.Write(vote);
            if (flushesVotes)
                await journal.FlushAsync();
            return true;
        }
    }
}
