using System.Globalization;
using System.Text.Json;
using RaftKv.Consensus;
using RaftKv.Maintenance;

namespace RaftKv.Node.Commands;

/// <summary>The table of <c>client status</c>.</summary>
internal sealed class StatusReport : StoreStatus
{
    private static readonly string[] _header =
        ["NODE", "ADDRESS", "ROLE", "TERM", "COMMIT", "APPLIED", "LEADER", "LAG", "RELEASE"];

    private string[] Header => HasShards ? [.. _header, "SHARDS", "LEADS"] : _header;

    private Configuration Members => First.Members;

    private ShardStatusView? ShardView => HasShards ? new(this) : null;

    private IEnumerable<StatusDocument.Node> Nodes =>
        First.Answers.OrderBy(answer => answer.Status?.Id.Value ?? int.MaxValue).Select(Describe);

    /// <summary>
    /// A header and a row for each server, by id. Servers that did not answer come last, with a shorter row.
    /// </summary>
    public IEnumerable<string[]> Rows() => [Header, .. Nodes.Select(Row)];

    /// <summary>The rows with aligned columns.</summary>
    public IEnumerable<string> Lines()
    {
        var rows = Rows().ToArray();
        var widths = Enumerable.Range(0, Header.Length)
            .Select(column => rows.Where(row => row.Length == Header.Length).Max(row => row[column].Length)).ToArray();
        widths[0] = Math.Max(widths[0], rows.Max(row => row[0].Length));
        widths[1] = Math.Max(widths[1], rows.Max(row => row[1].Length));
        return rows.Select(row => string.Join("  ", row.Select((cell, column) => Aligned(cell, column, widths, row))));
    }

    /// <summary>The lines below the table, see <see cref="StatusRemarks"/>.</summary>
    public IEnumerable<string> Remarks()
    {
        if (ShardView is not { } view)
            return First.Servers.SelectMany(server => StatusRemarks.Of(server)).Concat(RemarkOnNextFailure("cluster"));
        return First.Servers.SelectMany(server => StatusRemarks.Of(view.TotalOf(server), hasShards: true))
            .Concat(RemarkOnNextFailure("controller"))
            .Concat(DescribeShards(view.RemarksOn));
    }

    /// <summary>The table, the remarks and the verdict as one JSON object.</summary>
    public string ToJson()
    {
        var document = new StatusDocument(Problem(), First.Leader?.Id.Value, [.. Nodes], [.. Remarks()])
        {
            Groups = ShardView?.Groups.ToArray(),
        };
        return JsonSerializer.Serialize(document, StatusDocumentJson.Default.StatusDocument);
    }

    private static string Aligned(string cell, int column, int[] widths, string[] row)
    {
        if (column == row.Length - 1 && row.Length < _header.Length)
            return cell;
        return column < 3 ? cell.PadRight(widths[column]) : cell.PadLeft(widths[column]);
    }

    /// <summary>The owner of a single voter knows that it has no reserve.</summary>
    private string[] RemarkOnNextFailure(string group) => First.IndispensableVoters.ToArray() is [_, _, ..] voters
        ? [$"The {group} stops if {string.Join(" or ", voters.Select(voter => voter.Name))} fails."]
        : [];

    private string[] Row(StatusDocument.Node node)
    {
        if (node.Error is null)
        {
            string[] cells =
            [
                Text(node.Id), node.Address, node.Role!, Text(node.Term), Text(node.Commit), Text(node.Applied),
                Text(node.Leader), Text(node.Lag), node.Release ?? "-",
            ];
            return HasShards ? [.. cells, Text(node.Shards?.Count), Text(node.Leads?.Count)] : cells;
        }

        if (node.Id is not null)
            return [Text(node.Id), node.Address, node.Error];
        return Members.Members.Count == 0
            ? ["?", node.Address, node.Error]
            : ["-", node.Address, $"is no member; {node.Error}"];
    }

    private StatusDocument.Node Describe(ServerAnswer answer)
    {
        if (answer.Status is not { } server)
        {
            var id = Members.Members.FirstOrDefault(member => member.Address == answer.Address).Id;
            var inMap = Map?.Nodes.FirstOrDefault(node => node.Address == answer.Address)?.Id;
            return new(id == NodeId.None ? inMap : id.Value, answer.Address) { Error = answer.Failure!.Message };
        }

        var row = new StatusDocument.Node(server.Id.Value, answer.Address)
        {
            Role = RoleOf(server),
            Term = server.Term.Value,
            Commit = server.Commit.Value,
            Applied = server.Applied.Value,
            Leader = server.Leader == NodeId.None ? null : server.Leader.Value,
            Lag = First.LagOf(server),
            Release = string.IsNullOrEmpty(server.Release) ? null : server.Release,
            ClassVersion = server.ClassVersion > 0 ? server.ClassVersion : null,
            StoreBytes = server.StoreBytes,
            MaxStoreBytes = server.MaxStoreBytes,
            Disk = server.Disk,
            LogDisk = server.LogDisk,
            Faults = server.Faults,
            Warnings = server.Warnings,
        };
        return ShardView?.Complete(row, server) ?? row;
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

    private static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "-";
}
