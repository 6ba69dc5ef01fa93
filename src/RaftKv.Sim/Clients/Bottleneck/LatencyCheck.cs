using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// The round trip between the members grows under a steady load, while their links are wide. The leader may take that
/// for a full link at first, but must soon let the writes pass again.
/// </summary>
internal sealed class LatencyCheck(BottleneckRig rig)
{
    private const string Property = "a long link is not taken for a full one";
    private const int WideBytesPerSecond = 100_000_000;
    private const int ValueBytes = 5000;
    private const int PutsPerRoundTrip = 16;
    private const int RoundTrips = 14;
    private const int TimeoutsOfRest = 6;

    /// <summary>The leader notices the delay, empties the links, measures them, and lets the queue pass.</summary>
    private const int MostRoundTripsOfPut = 6;

    /// <summary>With a longer one, the leader would lose its quorum.</summary>
    private readonly TimeSpan _roundTrip = rig.ElectionTimeout * 0.6;
    private int _running;

    public void Run()
    {
        var terms = rig.Terms;
        // An entry is always on its way, so the leader never sees the links empty by chance.
        rig.LimitLinks(WideBytesPerSecond, _roundTrip / PutsPerRoundTrip);
        // The leader's window from the narrow links would need several round trips to grow. It ends after a rest.
        rig.World.Sleep(TimeoutsOfRest * rig.ElectionTimeout);
        Load(roundTrips: 1);
        rig.Say($"the round trip between the members grows to {Seconds.Duration(_roundTrip)}");
        rig.LimitLinks(WideBytesPerSecond, _roundTrip);
        Load(RoundTrips);
        rig.World.Await("the end of the load", () => _running == 0);

        rig.RequireSameTerms(terms, "a longer round trip");
        rig.LimitLinks(WideBytesPerSecond);
        rig.World.Sleep(2 * rig.ElectionTimeout);
    }

    private void Load(int roundTrips)
    {
        for (var put = 0; put < roundTrips * PutsPerRoundTrip; put++)
        {
            _running++;
            rig.Begin(PutAsync);
            rig.World.Sleep(_roundTrip / PutsPerRoundTrip);
        }
    }

    private async Task PutAsync()
    {
        var began = rig.World.Now;
        var succeeds = await rig.Client.PutAsync(writer: 0, ValueBytes);
        var time = rig.World.Now - began;
        _running--;
        rig.Require(
            succeeds && time <= _roundTrip * MostRoundTripsOfPut, Property,
            $"a put {(succeeds ? "succeeds" : "fails")} after {Seconds.Duration(time)}, "
            + $"although a round trip takes {Seconds.Duration(_roundTrip)}");
    }
}
