namespace Labs.Rules;

/// <summary>Describes messages, entries and servers for verdicts and pictures.</summary>
internal static class Words
{
    public static string Server(int? id) => id is null ? "null" : $"n{id}";

    public static string Servers(IReadOnlyCollection<int> ids) =>
        ids.Count == 0 ? "none" : string.Join(", ", ids.Select(id => $"n{id}"));

    public static string Command(object? command) => command is null ? "no-op" : $"{command}";

    public static string Of(Entry entry) => $"{Command(entry.Command)} (term {entry.Term})";

    public static string Of(Request request) => request switch
    {
        RequestVote vote => $"RequestVote in term {vote.Term}: my log ends at index {vote.LastLogIndex} with term "
            + $"{vote.LastLogTerm}",
        AppendEntries append => $"AppendEntries in term {append.Term}: {Entries(append)} after index "
            + $"{append.PrevLogIndex} of term {append.PrevLogTerm}, leaderCommit {append.LeaderCommit}",
        InstallSnapshot install => $"InstallSnapshot in term {install.Term}: through index "
            + $"{install.LastIncludedIndex} of term {install.LastIncludedTerm}",
        _ => request.GetType().Name,
    } + OwnFields(request);

    public static string Of(Request request, Reply reply)
    {
        var result = reply switch
        {
            RequestVoteReply vote => vote.VoteGranted ? "vote granted" : "vote denied",
            AppendEntriesReply append => append.Success ? "success" : "no success",
            _ => "reply",
        };
        return $"{result} in term {reply.Term}{OwnFields(reply)}, for [{Of(request)}]";
    }

    /// <summary>Describes the variables of a server, without its role, its term and its entries.</summary>
    public static string Of(RaftServer raft)
    {
        var log = raft.Log;
        var text = $"votedFor {Server(raft.VotedFor)}, last index {log.LastIndex} of term {log.LastTerm}, "
            + $"commitIndex {raft.CommitIndex}, lastApplied {raft.LastApplied}";
        if (log.Snapshot.LastIncludedIndex > 0)
            text += $", snapshot through {log.Snapshot.LastIncludedIndex}";
        if (raft.Role == Role.Leader && raft.NextIndex.Count > 0)
            text += $", nextIndex {ByPeer(raft.NextIndex)}, matchIndex {ByPeer(raft.MatchIndex)}";
        return text;
    }

    private static string ByPeer(Dictionary<int, int> indexes) =>
        string.Join(' ', indexes.OrderBy(pair => pair.Key).Select(pair => $"n{pair.Key}={pair.Value}"));

    private static string Entries(AppendEntries request) => request.Entries switch
    {
        [] => "no entries",
        [var only] => Of(only),
        [.., var last] => $"{request.Entries.Count} entries up to {Of(last)}",
    };

    private static string OwnFields(object message) => string.Concat(
        from property in message.GetType().GetProperties()
        where property.DeclaringType!.Assembly != typeof(Request).Assembly
        select $", {property.Name} {property.GetValue(message)}");
}
