using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>The last problem of each server that an operation has tried.</summary>
internal sealed class ServerProblems
{
    // Created with the first problem, because most operations have none.
    private List<Problem>? _problems;
    private int _refusals;

    public bool IsEmpty => _problems is null;

    /// <summary>Whether a request was sent to any server.</summary>
    public bool SomeWereSent { get; set; }

    /// <summary>Whether a server has refused the Clerk.</summary>
    public bool SomeRefuse => _refusals > 0;

    /// <summary>Whether all of these servers have refused the Clerk, so that retries are useless.</summary>
    public bool AllRefuse(IReadOnlyList<string> servers) => _refusals > 0 && servers.All(Refuses);

    /// <summary>Records a server's problem. It replaces the earlier one.</summary>
    public void Add(string address, in RpcResult result)
    {
        _problems ??= [];
        if (Find(address) is >= 0 and var earlier)
        {
            _refusals -= _problems[earlier].IsRefusal ? 1 : 0;
            _problems.RemoveAt(earlier);
        }

        var problem = new Problem(
            address, result.Reason ?? result.Reply!.Detail ?? Describe(result.Reply),
            result.Outcome == RpcOutcome.Refused);
        _refusals += problem.IsRefusal ? 1 : 0;
        _problems.Add(problem);
    }

    /// <summary>Lists the servers for messages, grouped by problem.</summary>
    public override string ToString() => _problems is null
        ? "no server was asked"
        : string.Join("; ", _problems.OrderBy(known => known.Address, StringComparer.Ordinal)
            .GroupBy(known => known.Text, known => known.Address)
            .Select(alike => $"{string.Join(", ", alike)}: {alike.Key}"));

    private bool Refuses(string address) => Find(address) is >= 0 and var known && _problems![known].IsRefusal;

    private int Find(string address)
    {
        for (var i = 0; i < _problems!.Count; i++)
        {
            if (_problems[i].Address == address)
                return i;
        }

        return -1;
    }

    private static string Describe(KvReply reply) => reply switch
    {
        { Status: KvStatus.NotLeader, LeaderAddress: null } => "knows no leader; a majority of the members must run",
        { Status: KvStatus.NotLeader } => $"not the leader, which is at {reply.LeaderAddress}",
        _ => $"it answered {reply.Status}",
    };

    private readonly record struct Problem(string Address, string Text, bool IsRefusal);
}
