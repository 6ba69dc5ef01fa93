using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>Leases after Gray and Cheriton. The mistake: they are measured on the wall clock, which can jump.</summary>
public sealed class Leases(bool usesMonotonicClock)
{
    private static readonly TimeSpan _term = TimeSpan.FromMilliseconds(500);

    /// <summary>Clocks may run at half to double speed, so a holder trusts less than a quarter of the term.</summary>
    private static readonly TimeSpan _trusted = TimeSpan.FromMilliseconds(120);

    private sealed record Acquire(string Holder);

    private sealed record Granted;

    public void Simulate(ScenarioRun run)
    {
        string? lastGranted = null;
        var granter = run.World.AddNode("granter", async (node, _) =>
        {
            // An earlier process may have granted a lease, so this one waits for a term.
            var ends = Now(node) + _term;
            string? owner = null;
            node.Serve<Acquire>(acquire =>
            {
                if (acquire.Holder != owner && Now(node) < ends)
                    return null;
                (owner, lastGranted, ends) = (acquire.Holder, acquire.Holder, Now(node) + _term);
                return new Granted();
            });
        });

        var trustedUntil = new Dictionary<SimNode, TimeSpan>();
        var holders = run.World.AddNodes("holder", 2, async (node, _) => trustedUntil[node] = TimeSpan.MinValue);
        foreach (var holder in holders)
            run.Repeat("work", holder, TimeSpan.FromMilliseconds(400), (_, _) => WorkAsync(holder));
        run.RunWithFaults([granter, .. holders]);
        run.World.RunFor(TimeSpan.FromSeconds(2));

        async Task WorkAsync(SimNode holder)
        {
            // The lease counts from the request, because the reply may be late.
            var asked = Now(holder);
            if (asked >= trustedUntil[holder]
                && await holder.AskAsync<Granted>(granter, new Acquire(holder.Name), _trusted) is not null)
                trustedUntil[holder] = asked + _trusted;

            for (var step = 0; step < 5 && Now(holder) < trustedUntil[holder]; step++)
            {
                if (lastGranted != holder.Name)
                    run.Fail("only the owner works", $"{holder} works, but {lastGranted} has the lease");
                await Task.Delay(TimeSpan.FromMilliseconds(20), holder.Time);
            }
        }
    }

    private TimeSpan Now(SimNode node) =>
        usesMonotonicClock ? node.Time.GetElapsedTime(0) : node.Time.GetUtcNow() - DateTimeOffset.UnixEpoch;
}
