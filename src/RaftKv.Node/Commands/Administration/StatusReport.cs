using System.Globalization;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Node.Commands;

/// <summary>The table of <c>client status</c>, and whether the cluster works.</summary>
internal sealed class StatusReport
{
    private static readonly string[] _header =
        ["NODE", "ADDRESS", "ROLE", "TERM", "COMMIT", "APPLIED", "LEADER", "LAG"];

    private readonly List<ServerAnswer> _answers = [];

    /// <summary>Whether every server refused the client.</summary>
    public bool AllRefuse => _answers.TrueForAll(answer => answer.Failure is ClerkRefusedException);

    private IEnumerable<ServerStatus> Known => _answers.Select(answer => answer.Status).OfType<ServerStatus>();

    /// <summary>
    /// The members according to the server with the newest configuration; empty if no server has told.
    /// </summary>
    private Configuration Members =>
        Known.MaxBy(server => (server.ConfigurationIndex, server.Term))?.Configuration ?? Configuration.Empty;

    /// <summary>
    /// The leader of the newest term. A leader of an older term does not know yet that it was replaced.
    /// </summary>
    private ServerStatus? Leader => Known.Where(server => server.Role == Role.Leader).MaxBy(server => server.Term);

    public void Add(IEnumerable<ServerAnswer> answers) => _answers.AddRange(answers);

    /// <summary>The addresses of members that have neither been asked nor answered at another address.</summary>
    public IReadOnlyList<string> NotAsked() =>
    [
        .. Members.Members.Where(member => !Known.Any(server => server.Id == member.Id))
            .Select(member => member.Address).Except(_answers.Select(answer => answer.Address)),
    ];

    /// <summary>
    /// A header and a row for each server, by id. Servers that did not answer come last, with a shorter row.
    /// </summary>
    public IEnumerable<string[]> Rows() => [_header, .. _answers.OrderBy(Id).Select(Row)];

    /// <summary>The rows with aligned columns.</summary>
    public IEnumerable<string> Lines()
    {
        var rows = Rows().ToArray();
        var widths = Enumerable.Range(0, _header.Length)
            .Select(column => rows.Where(row => row.Length == _header.Length).Max(row => row[column].Length)).ToArray();
        widths[0] = Math.Max(widths[0], rows.Max(row => row[0].Length));
        widths[1] = Math.Max(widths[1], rows.Max(row => row[1].Length));
        return rows.Select(row => string.Join("  ", row.Select((cell, column) => Aligned(cell, column, widths, row))));
    }

    /// <summary>The lines below the table, see <see cref="StatusRemarks"/>.</summary>
    public IEnumerable<string> Remarks() =>
        // A former leader may not know its successor yet. Ignore what it says about its followers.
        Known.DistinctBy(server => server.Id).OrderBy(server => server.Id)
            .Select(server => server.Id == Leader?.Id ? server : server with { Followers = [] })
            .SelectMany(StatusRemarks.Of);

    /// <summary>Why the cluster does not work; <see langword="null"/> if it works.</summary>
    public string? Problem()
    {
        var members = Members;
        var leaders = Known.Where(server => server.Role == Role.Leader).Select(server => server.Id).Distinct()
            .ToArray();
        if (Clusters() is [_, _, ..] clusters)
            return $"These nodes belong to different clusters of the same name: {string.Join(" and ", clusters)}. "
                + "Correct the addresses, or stop the nodes of the other cluster.";
        if (Unhealthy() is [_, ..] unhealthy)
            return $"The health check fails for {string.Join(" and ", unhealthy)}; the reasons are above.";
        if (members.Reached(voter => Known.Any(server => server.Id == voter && !server.IsStarting) ? 1 : 0) < 1)
            return "No majority of the voters has answered.";
        if (Difference() is { } difference)
            return difference;
        return leaders switch
        {
            [var leader] => Leader is { } status && StatusRemarks.HasStuckDisk(status)
                ? $"{leader.Name} leads, but its disk is stuck, so it may refuse writes." : null,
            [] => "There is no leader.",
            _ => $"{string.Join(" and ", leaders)} both claim to lead. Run the command again.",
        };
    }

    /// <summary>The addresses that have answered, in one text for each cluster.</summary>
    private string[] Clusters() =>
    [
        .. from answer in _answers
           where answer.Status is { Configuration.Founding: not 0 }
           group answer.Address by answer.Status!.Configuration.Founding into cluster
           select $"[{string.Join(", ", cluster)}]",
    ];

    /// <summary>The nodes with a fault that does not heal by itself. A node that is only down has none.</summary>
    private string[] Unhealthy() =>
    [
        .. Known.Where(server => server.Faults.Count > 0).Select(server => server.Id)
            .Union(from follower in Leader?.Followers ?? [] where follower.HasLostData select follower.Id)
            .Order().Select(id => id.Name),
        // Such a node cannot say it itself, because the handshake fails.
        .. _answers.Where(HasBadCertificate).Select(answer => answer.Address),
    ];

    /// <summary>A certificate must name the address of its member, but no other address that a client uses.</summary>
    private bool HasBadCertificate(ServerAnswer answer) => answer.Failure?.Message is { } why
        && (why.Contains(TrustAnchors.HasExpired, StringComparison.Ordinal)
            || (why.Contains(TlsHandshake.ForAnotherHost, StringComparison.Ordinal)
                && Members.Members.Any(member => member.Address == answer.Address)));

    /// <summary>
    /// Compares the data of the servers after the last entry for which several have a hash.
    /// </summary>
    /// <returns>Which servers differ; <see langword="null"/> if none does.</returns>
    private string? Difference()
    {
        var latest = Known.SelectMany(server => server.Hashes.Select(state => (server.Id, state.Index, state.Hash)))
            .Distinct().GroupBy(state => state.Index).Where(states => states.Count() > 1)
            .MaxBy(states => states.Key.Value);
        string[][] alike =
        [
            .. (latest ?? Enumerable.Empty<(NodeId Id, LogIndex, ulong Hash)>())
                .GroupBy(state => state.Hash, state => state.Id.Name).Select(names => names.Order().ToArray())
                .OrderByDescending(names => names.Length),
        ];
        if (alike.Length < 2)
            return null;
        var odd = string.Join(" and ", alike.Skip(1).SelectMany(names => names));
        var advice = alike[0].Length > alike[1].Length ? $" Replace {odd}." : "";
        return $"After entry {latest!.Key}, {odd} has other data than {string.Join(" and ", alike[0])}.{advice}";
    }

    private static string Aligned(string cell, int column, int[] widths, string[] row)
    {
        if (column == row.Length - 1 && row.Length < _header.Length)
            return cell;
        return column < 3 ? cell.PadRight(widths[column]) : cell.PadLeft(widths[column]);
    }

    private int Id(ServerAnswer answer) => answer.Status?.Id.Value ?? int.MaxValue;

    private string[] Row(ServerAnswer answer)
    {
        if (answer.Status is not { } server)
        {
            var id = Members.Members.FirstOrDefault(member => member.Address == answer.Address).Id;
            var failure = answer.Failure!.Message;
            if (id != NodeId.None)
                return [Text(id.Value), answer.Address, failure];
            return Members.Members.Count == 0
                ? ["?", answer.Address, failure]
                : ["-", answer.Address, $"is no member; {failure}"];
        }

        var lag = Leader is { } leader ? Text(Math.Max(0, leader.Commit.Value - server.Applied.Value)) : "-";
        return
        [
            Text(server.Id.Value), answer.Address, RoleOf(server), Text(server.Term.Value), Text(server.Commit.Value),
            Text(server.Applied.Value), server.Leader == NodeId.None ? "-" : Text(server.Leader.Value), lag,
        ];
    }

    private string RoleOf(ServerStatus server) => Members.Find(server.Id)?.Role switch
    {
        _ when server.IsStarting => "starting",
        _ when server.Configuration.Members.Count == 0 => "joining",
        null => "removed",
        MemberRole.Learner => "learner",
        _ when server.Role == Role.Leader => "leader",
        _ when server.Role == Role.Follower => "follower",
        _ => "candidate",
    };

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
