namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>
/// A client of the churn tests. It repeatedly offers a command to all servers, waits a little, and records the commands
/// that were applied.
/// </summary>
internal sealed class ChurnClient(LedgerLab lab, int number)
{
    private static readonly int[] _waits = [10, 20, 50, 100, 200];

    private Proposal[] _offers = [];
    private long _amount;
    private int _wait;

    /// <summary>The commands of this client that were applied at the expected index.</summary>
    public List<long> Seen { get; } = [];

    /// <summary>True to make the client stop after its current operation.</summary>
    public bool IsStopped { get; set; }

    /// <summary>Offers a new command.</summary>
    public void Begin()
    {
        if (IsStopped)
            return;
        _amount = lab.Fresh();
        _wait = 0;
        _offers = [.. Enumerable.Range(0, lab.Servers).Select(server => lab.Offer(server, _amount))];
        Later(_waits[0], Look);
    }

    private void Look()
    {
        if (Array.FindLast(_offers, offer => offer.Index is not null)?.Index is not { } index)
        {
            Later(79 + (number * 17), Begin);
        }
        else if (lab.Committed(index) > 0)
        {
            if (lab.Applied.GetValueOrDefault(index) == _amount)
                Seen.Add(_amount);
            Begin();
        }
        else if (++_wait < _waits.Length)
        {
            Later(_waits[_wait], Look);
        }
        else
        {
            Begin();
        }
    }

    private void Later(int milliseconds, Action action) =>
        lab.World.After(TimeSpan.FromMilliseconds(milliseconds), action);
}
