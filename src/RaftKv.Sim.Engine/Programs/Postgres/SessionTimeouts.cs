using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The time-outs of one session, such as lock_timeout. The server would apply them in real time, so programs set
/// parameters of other names in their place. The server keeps those through transactions and resets, like any others.
/// </summary>
internal sealed partial class SessionTimeouts
{
    /// <summary>Begins the names of those parameters. fidelity.sql and supervisor.sh use it, too.</summary>
    public const string Prefix = "simulated.";

    public const string OfStatement = "statement_timeout";
    public const string OfLock = "lock_timeout";
    public const string OfIdleTransaction = "idle_in_transaction_session_timeout";

    /// <summary>A pattern for a value, such as <c>1.5s</c>.</summary>
    public const string Amount = @"(?<amount>\d{1,10}(\.\d+)?)\s*(?<unit>us|ms|s|min|h|d)?";

    private const string Statement = "simulated_timeout";

    private readonly Dictionary<string, TimeSpan> _values = [];

    public static IReadOnlyList<string> Names { get; } = [OfStatement, OfLock, OfIdleTransaction];

    /// <summary>Converts a match of <see cref="Amount"/>.</summary>
    private static TimeSpan DurationOf(Match match)
    {
        var amount = double.Parse(match.Groups["amount"].Value, CultureInfo.InvariantCulture);
        var unit = match.Groups["unit"].Value.ToUpperInvariant() switch
        {
            "US" => 0.001,
            "S" => 1000,
            "MIN" => 60_000,
            "H" => 3_600_000,
            "D" => 86_400_000,
            _ => 1,
        };
        return TimeSpan.FromMilliseconds(Math.Round(Math.Min(int.MaxValue, amount * unit)));
    }

    /// <summary>Returns the value that a time-out had after the last statement; null if it was off.</summary>
    public TimeSpan? Of(string name) => _values.TryGetValue(name, out var time) && time > TimeSpan.Zero ? time : null;

    /// <summary>Asks the server. SHOW takes no snapshot, and the names leave the client's statements alone.</summary>
    /// <param name="control">The server.</param>
    /// <param name="backend">The session. Its transaction must not have failed.</param>
    /// <param name="isInRequest">Whether the client's request has further steps. A Sync would commit it.</param>
    /// <returns>The notifications that have arrived meanwhile.</returns>
    public List<byte[]> Read(PostgresControl control, Backend backend, bool isInRequest)
    {
        var notifications = new List<byte[]>();
        foreach (var name in Names)
        {
            byte[] request =
            [
                .. Wire.Message('C', $"P{Statement}\0"),
                .. Wire.Message('C', $"S{Statement}\0"),
                .. Wire.Message('P', $"{Statement}\0SHOW {Prefix}{name}\0\0\0"),
                .. Wire.Message('B', $"{Statement}\0{Statement}\0\0\0\0\0\0\0"),
                .. Wire.Message('E', $"{Statement}\0\0\0\0\0"),
                .. Wire.Message(isInRequest ? 'H' : 'S', []),
            ];
            var answer = control.Ask(backend, request, isStep: isInRequest);
            notifications.AddRange(answer.Where(message => message[0] == 'A'));
            var match = Value().Match(Wire.FirstColumn(answer).FirstOrDefault(""));
            _values[name] = match.Success ? DurationOf(match) : TimeSpan.Zero;
        }

        return notifications;
    }

    [GeneratedRegex($@"^\s*{Amount}\s*$", RegexOptions.ExplicitCapture)]
    private static partial Regex Value();
}
