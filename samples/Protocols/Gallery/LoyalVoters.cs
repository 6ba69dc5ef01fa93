using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>
/// An election with a pre-vote, in which voters stay loyal to a leader that they hear. The mistake: a leader that hears
/// no majority does not step down. If it can send but not receive, its heartbeats prevent every election.
/// </summary>
public sealed class LoyalVoters(bool stepsDown)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _loyalty = TimeSpan.FromMilliseconds(500);

    private sealed record PreVote(long Term);

    private sealed record Vote(long Term);

    private sealed record Heartbeat(long Term);

    private sealed record Command;

    private sealed record Yes;

    public void Simulate(ScenarioRun run)
    {
        IReadOnlyList<SimNode> servers = [];
        servers = run.World.AddNodes("server", 3, (node, platform) => RunServerAsync(node, platform, servers));
        var client = run.World.AddNode("client", _ => { });
        run.RunWithFaults(servers);
        run.CutOffMinority(servers);
        run.EventuallySucceeds("a majority serves", TimeSpan.FromSeconds(30), client, async _ =>
            await client.AskAsync<Yes>(servers, new Command(), needed: 1, _timeout * 2) is not null);
    }

    private async Task RunServerAsync(SimNode node, NodePlatform platform, IReadOnlyList<SimNode> servers)
    {
        var others = servers.Where(server => server != node).ToList();
        var term = 0L;
        var ledTerm = -1L;
        var heard = platform.Time.GetTimestamp();

        node.Serve<PreVote>(vote => WouldVote(vote.Term) ? new Yes() : null);
        node.Serve<Vote>(vote => WouldVote(vote.Term) ? Follow(vote.Term) : null);
        node.Serve<Heartbeat>(heartbeat => heartbeat.Term >= term ? Follow(heartbeat.Term) : null);
        node.Serve<Command>(async _ => ledTerm == term && await AgreeAsync(new Heartbeat(term)) ? new Yes() : null);
        while (true)
        {
            var pause = ledTerm == term ? 100 : 50 + platform.Entropy.Below(200);
            await Task.Delay(TimeSpan.FromMilliseconds(pause), platform.Time);
            if (ledTerm == term)
                await LeadAsync();
            else if (!HasHeardRecently())
                await CampaignAsync(term + 1);
        }

        async Task LeadAsync()
        {
            if (await AgreeAsync(new Heartbeat(term)))
                heard = platform.Time.GetTimestamp();
            else if (stepsDown && !HasHeardRecently())
                ledTerm = -1;
        }

        async Task CampaignAsync(long next)
        {
            if (!await AgreeAsync(new PreVote(next)) || term >= next)
                return;
            term = next;
            if (await AgreeAsync(new Vote(next)))
                (ledTerm, heard) = (next, platform.Time.GetTimestamp());
        }

        async Task<bool> AgreeAsync(object request) =>
            await node.AskAsync<Yes>(others, request, needed: servers.Count / 2, _timeout) is not null;

        bool WouldVote(long next) => next > term && ledTerm != term && !HasHeardRecently();

        bool HasHeardRecently() => platform.Time.GetElapsedTime(heard) < _loyalty;

        Yes Follow(long leaderTerm)
        {
            (term, heard) = (leaderTerm, platform.Time.GetTimestamp());
            return new Yes();
        }
    }
}
