using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>Until a server restarts, its revisions never go back from one stale read to the next.</summary>
internal sealed class StaleReads
{
    private readonly Dictionary<(int Server, int Generation), long> _seen = [];

    /// <summary>The lowest revision that a read may return if it begins now.</summary>
    public long Floor(int server, int generation) => _seen.GetValueOrDefault((server, generation));

    /// <summary>Checks an answer.</summary>
    /// <param name="revision">The revision of the answer.</param>
    /// <param name="server">The server that answered.</param>
    /// <param name="generation">The incarnation of the server; 0 if it restarted during the read.</param>
    /// <param name="floor">The value of <see cref="Floor"/> when the read began.</param>
    public void Check(long revision, int server, int generation, long floor)
    {
        if (generation == 0)
            return;
        if (revision < floor)
            throw new InvariantViolationException("stale reads of one server do not go back",
                $"n{server + 1} answers from revision {revision} after revision {floor}");
        _seen[(server, generation)] = Math.Max(Floor(server, generation), revision);
    }
}
