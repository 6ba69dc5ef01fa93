using System.Text.RegularExpressions;
using RaftKv.Sim.Programs;

namespace RaftKv.Sim.Compatibility;

/// <summary>
/// PostgreSQL's time-outs in the schedules of release 0.2.0. A SET takes effect when <see cref="SqlRewriter"/> sees its
/// text, and the server gets the value 0.
/// </summary>
internal sealed class TimeoutsFromText
{
    // The values of the connection, of SET and of SET LOCAL. Each hides those before it.
    private readonly Dictionary<string, TimeSpan> _ofConnection = [], _ofSession = [], _ofTransaction = [];

    /// <summary>Returns the present value of a time-out, such as lock_timeout; null if it is off.</summary>
    public TimeSpan? Of(string name) =>
        (_ofTransaction.TryGetValue(name, out var time) || _ofSession.TryGetValue(name, out time)
            || _ofConnection.TryGetValue(name, out time)) && time > TimeSpan.Zero ? time : null;

    public void TransactionEnded() => _ofTransaction.Clear();

    public string RewriteOption(Match match)
    {
        _ofConnection[NameOf(match)] = SessionTimeouts.DurationOf(match);
        return $"{NameOf(match)}=0";
    }

    public string Rewrite(Match match, bool isInFunction)
    {
        var groups = match.Groups;
        if (groups["reset"].Success && !isInFunction)
        {
            foreach (var values in new[] { _ofSession, _ofTransaction })
            {
                if (groups["name"].Success)
                    values.Remove(NameOf(match));
                else
                    values.Clear();
            }
        }

        if (!groups["amount"].Success)
            return match.Value;
        if (!isInFunction)
        {
            _ofTransaction.Remove(NameOf(match));
            (groups["local"].Success ? _ofTransaction : _ofSession)[NameOf(match)] = SessionTimeouts.DurationOf(match);
        }

        return $"SET {groups["local"]} {NameOf(match)} = 0";
    }

    private static string NameOf(Match match) => SqlRewriter.Lower(match.Groups["name"].Value);
}
