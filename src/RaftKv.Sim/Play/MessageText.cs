using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Wire;

namespace RaftKv.Sim.Play;

/// <summary>Describes a message, with the names of figures 2 and 13 of the Raft paper where it has them.</summary>
/// <param name="Kind">The name of its colour.</param>
/// <param name="Name">The name of the call.</param>
/// <param name="Label">A word or two beside its arrow.</param>
/// <param name="Fields">Its arguments or results.</param>
internal sealed record MessageText(string Kind, string Name, string Label, OrderedDictionary<string, object> Fields)
{
    /// <summary>The <see cref="Kind"/> of heartbeats and their replies.</summary>
    public const string Heartbeat = "beat";

    private const int ShownEntries = 4;

    public bool IsReply { get; init; }

    public static MessageText Of(in Message message) => message.Kind switch
    {
        MessageKind.RequestVote => VoteRequest(
            "RequestVote", message, message.RequestVote.LastLogIndex, message.RequestVote.LastLogTerm),
        MessageKind.VoteReply => Vote("RequestVote", message.Term, message.VoteReply.Granted),
        MessageKind.PreVote =>
            VoteRequest("PreVote", message, message.PreVote.LastLogIndex, message.PreVote.LastLogTerm),
        MessageKind.PreVoteReply => Vote("PreVote", message.Term, message.PreVoteReply.Granted),
        MessageKind.AppendEntries => Of(message, message.AppendEntries),
        MessageKind.AppendReply => Reply(
            "append", "AppendEntries", message.AppendReply.Accepted ? "success" : "rejected",
            new() { ["term"] = message.Term.Value, ["success"] = message.AppendReply.Accepted }),
        MessageKind.InstallSnapshot => Of(message, message.InstallSnapshot),
        MessageKind.SnapshotReply => Reply(
            "snapshot", "InstallSnapshot", message.SnapshotReply.Installed ? "installed" : "received",
            new() { ["term"] = message.Term.Value }),
        MessageKind.ReadIndex => new("read", "ReadIndex", "commitIndex?", new() { ["term"] = message.Term.Value }),
        MessageKind.ReadIndexReply => Reply(
            "read", "ReadIndex", "commitIndex",
            new() { ["term"] = message.Term.Value, ["commitIndex"] = message.ReadIndexReply.Index.Value }),
        _ => new("vote", $"{message.Kind}", $"{message.Kind}", new() { ["term"] = message.Term.Value }),
    };

    /// <summary>Describes a request of a client, or its answer; null if the frame is neither.</summary>
    public static MessageText? OfClient(in Frame frame)
    {
        const string Name = "Client request";
        if (frame.Kind == FrameKind.Request && frame.Route.Service == ServiceId.KeyValue
            && CommandCodec.TryRead(frame.Body, int.MaxValue, out var command, out _))
        {
            var entry = EntryText.Of(command.Request);
            return new("client", Name, entry.Label, new() { ["command"] = entry.Text });
        }

        if (frame.Kind == FrameKind.Response && ReplyCodec.TryRead(frame.Body, out var reply, out _))
        {
            var (label, status) = reply.Status switch
            {
                KvStatus.NotLeader => ("not the leader", "not the leader"),
                KvStatus.Unknown => ("outcome unknown", "this server cannot tell whether it will be committed"),
                _ => ("answer", $"{reply.Status}"),
            };
            return Reply("client", Name, label, new() { ["status"] = status });
        }

        return null;
    }

    private static MessageText Reply(
        string kind, string name, string label, OrderedDictionary<string, object> fields) =>
        new(kind, name, label, fields) { IsReply = true };

    private static MessageText VoteRequest(string name, in Message message, LogIndex lastIndex, Term lastTerm) =>
        new("vote", name, name, new()
        {
            ["term"] = message.Term.Value,
            ["candidateId"] = $"{message.From}",
            ["lastLogIndex"] = lastIndex.Value,
            ["lastLogTerm"] = lastTerm.Value,
        });

    private static MessageText Vote(string name, Term term, bool isGranted) => Reply(
        "vote", name, isGranted ? "granted" : "denied", new() { ["term"] = term.Value, ["voteGranted"] = isGranted });

    private static MessageText Of(in Message message, AppendEntries append)
    {
        var isEmpty = append.Entries.IsEmpty;
        var entries = append.Entries.ToArray().Take(ShownEntries + 1).Select((entry, position) =>
            position < ShownEntries ? $"{EntryText.Of(entry).Label} (term {entry.Term})" : "…");
        return new(isEmpty ? Heartbeat : "append", "AppendEntries", isEmpty ? "heartbeat" : "AppendEntries", new()
        {
            ["term"] = message.Term.Value,
            ["leaderId"] = $"{message.From}",
            ["prevLogIndex"] = append.PrevIndex.Value,
            ["prevLogTerm"] = append.PrevTerm.Value,
            ["entries[]"] = isEmpty ? "empty" : string.Join(", ", entries),
            ["leaderCommit"] = append.Commit.Value,
        });
    }

    private static MessageText Of(in Message message, InstallSnapshot chunk) =>
        new("snapshot", "InstallSnapshot", "InstallSnapshot", new()
        {
            ["term"] = message.Term.Value,
            ["leaderId"] = $"{message.From}",
            ["lastIncludedIndex"] = chunk.Snapshot.Index.Value,
            ["lastIncludedTerm"] = chunk.Snapshot.Term.Value,
            ["offset"] = chunk.Offset,
            ["data[]"] = $"{chunk.Data.Length} bytes",
            ["done"] = chunk.Offset + chunk.Data.Length == chunk.TotalBytes,
        });
}
