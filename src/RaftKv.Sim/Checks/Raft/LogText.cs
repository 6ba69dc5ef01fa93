using RaftKv.Consensus;

namespace RaftKv.Sim.Checks;

/// <summary>Describes logs by the terms of their entries.</summary>
internal static class LogText
{
    /// <summary>Describes what the checks know of a server.</summary>
    public static string Of(NodeView node) =>
        $"{$"{node.Id}",-9}  {Of(node.LastIndex, node.TermAt)}\n"
        + $"           {node.Role} in term {node.Term}; committed up to {node.Commit}, "
        + $"applied up to {node.Applied}, on disk up to {node.Durable}"
        + (node.DurableHardState.VotedFor == NodeId.None ? ""
            : $"; voted for {node.DurableHardState.VotedFor} in term {node.DurableHardState.Term}")
        + (node.Electorates is [.., var (index, electorate)]
            ? $"; entry {index} names the voters {electorate.Description}" : "");

    /// <summary>Describes the entries up to an index, such as "1 of term 0, 2 to 5 of term 3".</summary>
    public static string Of(LogIndex last, Func<LogIndex, Term> termAt)
    {
        var parts = new List<string>();
        for (var from = new LogIndex(1); from <= last;)
        {
            var to = from;
            while (to < last && termAt(to.Next) == termAt(from))
                to = to.Next;
            parts.Add(from == to ? $"{from} of term {termAt(from)}" : $"{from} to {to} of term {termAt(from)}");
            from = to.Next;
        }

        return parts.Count == 0 ? "nothing" : string.Join(", ", parts);
    }
}
