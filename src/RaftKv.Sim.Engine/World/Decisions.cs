namespace RaftKv.Sim.World;

/// <summary>The streams of random choices of one world.</summary>
/// <param name="seed">Determines every choice.</param>
/// <param name="incidents">Decides which incidents take place; null: all do.</param>
/// <param name="noise">Changes every choice that does not belong to an incident.</param>
internal sealed class Decisions(ulong seed, Incidents? incidents = null, ulong noise = 0)
{
    private readonly Dictionary<(Concern, int), DecisionStream> _streams = [];

    public Incidents Incidents { get; } = incidents ?? new Incidents();

    /// <summary>The number given to <see cref="DrawAnew"/>; 0 before.</summary>
    internal ulong Future { get; private set; }

    /// <summary>Returns the stream of one lane; always the same object.</summary>
    public IDecisions Stream(Lane lane) => Stream(lane.Concern, lane.Number);

    /// <summary>Returns a stream without a name, for the test of a single part.</summary>
    public IDecisions Stream(Concern concern, int lane = 0)
    {
        if (_streams.TryGetValue((concern, lane), out var stream))
            return stream;
        stream = new DecisionStream(this, SeedOf(concern, lane) ^ noise);
        _streams.Add((concern, lane), stream);
        return stream;
    }

    /// <summary>
    /// Returns a new stream for the choices of one incident. Without the incident, all other choices stay the same.
    /// </summary>
    public IDecisions Stream(in Incident incident) => new DecisionStream(
        this, SplitMix64.Mix(SeedOf(incident.Concern, incident.Lane)) + (ulong)incident.Number);

    /// <summary>Like the stream of an incident, but for its delays: the noise changes these choices.</summary>
    public IDecisions Noise(in Incident incident) => new DecisionStream(
        this, SplitMix64.Mix(~SeedOf(incident.Concern, incident.Lane) ^ noise) + (ulong)incident.Number);

    /// <summary>Replaces all choices from now on, to run another future from the present state.</summary>
    /// <param name="future">Determines the new choices; not 0.</param>
    public void DrawAnew(ulong future) => Future = future;

    private ulong SeedOf(Concern concern, int lane) =>
        SplitMix64.Mix(SplitMix64.Mix(seed) + ((ulong)(concern + 1) << 32) + (uint)lane);
}
