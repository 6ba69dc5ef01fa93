namespace RaftKv.Sim.Programs;

/// <summary>
/// The first statements of a session's transaction, and its latest. The server knows only the latest, which need not be
/// the one that has taken a lock.
/// </summary>
/// <param name="startTicks">The simulated time at which the transaction has begun.</param>
internal sealed class TransactionText(long startTicks)
{
    private const int MostStatements = 8;

    private readonly List<byte[]> _statements = [];
    private bool _hasGap;

    public long StartTicks => startTicks;

    public void Add(IEnumerable<byte[]> request)
    {
        foreach (var message in request.Where(message => (char)message[0] is 'P' or 'Q'))
        {
            _hasGap = _statements.Count == MostStatements;
            if (_hasGap)
                _statements[^1] = message;
            else
                _statements.Add(message);
        }
    }

    public override string ToString()
    {
        var texts = _statements.ConvertAll(message => PostgresText.Of(message));
        if (_hasGap)
            texts.Insert(MostStatements - 1, "…");
        return texts.Count == 0 ? "a prepared statement" : string.Join("; ", texts);
    }
}
