using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>Compares each answer to an administrator with the server's state, and with its audit log.</summary>
internal sealed class AdministrationClaims(NodeMonitor monitor)
{
    private readonly List<LoggedLine> _audit = [];
    private readonly HashSet<string> _requests = [];
    private readonly HashSet<PortTap> _readers = [];
    private int _linesAtLastAnswer;
    private int _openBackupReads;
    private long _lastBackupSeconds;

    public void Audited(LoggedLine line)
    {
        var isRepeated = _audit is [.., var last] && $"{last}" == $"{line}" && _audit.Count < AuditLog.Burst;
        var isWait = line["Outcome"] is nameof(KvStatus.Busy) && _requests.Contains($"{line["Request"]}");
        if (line["Outcome"] is nameof(KvStatus.NotLeader) || (isWait && isRepeated))
            monitor.Fail($"fills its audit log with a retry: {line}");
        _audit.Add(line);
    }

    public void Asked(AdministrationRequest request)
    {
        _requests.Add($"{request}");
        if (request is SnapshotRequest { IsBackup: true })
            _openBackupReads++;
    }

    public void Answered(PortTap connection, AdministrationRequest request, KvReply reply, IReplica replica)
    {
        var isNewReader = request is SnapshotRequest && reply.Status == KvStatus.Ok && _readers.Add(connection);
        CheckAudit(connection.Remote, request, reply, isNewReader);
        if (request is SnapshotRequest { IsFirst: false } read)
            CheckBackupTime(read, reply);
        else if (request is MembershipRequest membership && reply.Status == KvStatus.Ok)
            CheckMembers(membership, reply, replica.Raft);
        else if (request is StatusRequest)
            CheckStatus(reply.Server!, replica);
    }

    private void CheckAudit(string client, AdministrationRequest request, KvReply reply, bool isNewReader)
    {
        // A client that waits repeats its request, and only the first one is logged, with the reason of that time.
        var waits = reply.Status == KvStatus.Busy;
        var lines = _audit.Skip(waits ? 0 : _linesAtLastAnswer);
        _linesAtLastAnswer = _audit.Count;
        var isLogged = lines.Any(line => $"{line["Client"]}".Contains(client, StringComparison.Ordinal)
            && Equals(line["Request"], $"{request}")
            && Equals(line["Outcome"], $"{reply.Status}") && (waits || Equals(line["Detail"], reply.Detail ?? "")));
        var isStep = isNewReader || request is TransferRequest or MembershipRequest { Changes.Count: > 0 }
            or SnapshotRequest { IsFirst: true };
        // Only failures have a rate limit.
        var mayBeSkipped = reply.Status == KvStatus.NotLeader
            || (reply.Status != KvStatus.Ok && _audit.Count >= AuditLog.Burst);
        // A later piece has the same text as the request that was logged, and may be refused.
        var mayBeOthers = !isStep && request is SnapshotRequest && reply.Status != KvStatus.Ok;
        if (isLogged != isStep && !mayBeSkipped && !mayBeOthers)
            monitor.Fail($"{(isLogged ? "audits" : "does not audit")} '{request}' of {client}: {reply.Status}");
    }

    private void CheckBackupTime(SnapshotRequest read, KvReply reply)
    {
        _openBackupReads -= read.IsBackup ? 1 : 0;
        var isEnd = read.IsBackup && reply.Value is { } bytes && SnapshotPieceCodec.TryDecode(bytes.Span, out var piece)
            && piece.Offset + piece.Data.Length == piece.TotalBytes;
        if (isEnd)
            _lastBackupSeconds = monitor.Time.GetUtcNow().ToUnixTimeSeconds();
        var reported = monitor.Server!.Node.LastBackupSeconds;
        var mayBeUnseen = _openBackupReads > 0 || monitor.Server.HasEtcdApi;
        if (reported != _lastBackupSeconds && (isEnd || !mayBeUnseen))
            monitor.Fail($"reports a backup at second {reported}, but the last one ended at {_lastBackupSeconds}");
    }

    private void CheckMembers(MembershipRequest request, KvReply reply, Raft raft)
    {
        ConfigurationCodec.TryDecode(reply.Value!.Value.Span, out var members);
        var isSettled = !raft.Configuration.IsJoint && raft.ConfigurationIndex <= raft.CommitIndex;
        var leader = raft.Configuration.Find(raft.Leader)?.Address ?? reply.LeaderAddress;
        if (!raft.Configuration.Equals(members) || (request.WhenSettled && !isSettled) || reply.LeaderAddress != leader)
            monitor.Fail($"answers '{request}' with {members} and the leader {reply.LeaderAddress}");
    }

    private void CheckStatus(ServerStatus status, IReplica replica)
    {
        var welcomed = monitor.Connections.FindAll(connection => connection.Version > 0);
        var clients = welcomed.Count(connection => connection.Hello!.From == NodeId.None);
        if (status.Connections?.Clients != clients || status.Connections.Servers != welcomed.Count - clients)
            monitor.Fail($"has {welcomed.Count} connections with {clients} clients, but reports {status.Connections}");
        if (status.IsStarting || status.Release.Length == 0 || status.Incarnation != monitor.Server!.Node.Incarnation)
            monitor.Fail($"runs, but reports {status}");
        var refused = status.Refused.Select(server => server.Id).Except([NodeId.None]);
        if (refused.Count() != status.Refused.Count)
            monitor.Fail($"reports these refused servers: {string.Join(", ", status.Refused)}");
        if (replica != monitor.Server!.Replica)
            return;

        var sizes = replica.Raft.Options.Sizes;
        var present = new StateHash(replica.Applied, monitor.Server.StateMachine.StateHash);
        var earlier = status.Hashes.SkipLast(1).ToList();
        var isRight = monitor.Server.Replica.State.IsConsistent && present.Hash != 0
            ? status.Hashes is [.., var last] && last == present && earlier.Count <= sizes.KeptHashes
                && earlier.TrueForAll(hash => hash.Index.Value % sizes.EntriesBetweenHashes == 0)
            : status.Hashes.Count == 0;
        if (!isRight)
            monitor.Fail($"is at {present}, but reports the hashes {string.Join(", ", status.Hashes)}");
    }
}
