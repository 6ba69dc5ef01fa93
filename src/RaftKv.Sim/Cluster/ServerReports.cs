using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>Compares what one server tells its operator, in its status and its metrics, with what it does.</summary>
internal sealed class ServerReports
{
    public const string Property = "status and metrics are true";

    private readonly Machine _machine;
    private readonly KvServer _server;
    private readonly Raft _raft;
    private readonly Term _firstTerm;
    private readonly HashSet<Term> _stoodIn = [];
    private readonly HashSet<Term> _ledIn = [];
    private readonly HashSet<NodeId> _leaders = [];
    private int _changes;

    private ServerReports(Machine machine, KvServer server)
    {
        _machine = machine;
        _server = server;
        _raft = server.Replica.Raft;
        _firstTerm = _raft.Term;
        server.Replica.Notices.Changed += NoteRole;
    }

    /// <summary>Follows the elections of a server that has just started; null if it has already counted one.</summary>
    public static ServerReports? Follow(Machine machine, KvServer server) =>
        server.Replica.Raft is { ElectionsStarted: 0, LeaderChanges: 0 } ? new ServerReports(machine, server) : null;

    /// <summary>Says what a leader reports wrongly about a cluster at rest; null if there is nothing.</summary>
    public static string? ProblemAtRest(KvServer server, SimCluster cluster)
    {
        var status = StatusOf(server);
        if (status.Role != Role.Leader)
            return null;
        var followers = status.Configuration.Members.Select(member => member.Id).Where(id => id != status.Id);
        var timeout = server.Replica.Raft.Options.ElectionTimeout;
        var reported = status.Followers.Where(each => each.Silence < timeout)
            .Select(each => each with { Silence = TimeSpan.Zero }).OrderBy(each => each.Id);
        if (status.Faults.Count > 0 || !reported.SequenceEqual(followers.Select(id => new FollowerStatus(id))))
            return $"all is well, but the leader reports {Text(status)}";
        if (server.Replica.Raft.Followers.FirstOrDefault(
            each => !each.IsRemoved && each.Condition != NoticeKind.FollowerReplicates) is { } blamed)
            return $"all is well, but the last that the leader has logged of {blamed.Id} is {blamed.Condition}";

        var members = cluster.Groups.Where(group => group.Id == server.Group).SelectMany(cluster.ServersOf)
            .Where(other => status.Configuration.IsVoter(other.Replica.Raft.Id));
        var heap = members.Min(member => member.Node.Memory.LimitBytes);
        var share = new MemoryPolicy(heap).StoreBytes;
        // The values that sessions remember may exceed the share, by a tenth of the heap.
        var excess = Math.Min(MemoryCheck.RememberedBytes(server.StateMachine.State), heap / 10);
        var room = share - server.Node.Memory.BytesOf(MemoryUse.Keys) + excess;
        return share > 0 && server.Memory.FreeBytes > room
            ? $"{status.Id} sees room for {server.Memory.FreeBytes} bytes, but its smallest voter has {room}"
            : null;
    }

    /// <summary>Checks the server now, which may be in the middle of a turn.</summary>
    public void Check()
    {
        NoteRole();
        CheckStatus();
        CheckMetrics();
    }

    private static ServerStatus StatusOf(KvServer server) =>
        AdministrationService.StatusOf(server.Node, server.Replica);

    /// <summary>All fields of a status, with times in the milliseconds that a message has.</summary>
    private static string Text(ServerStatus status)
    {
        var followers = status.Followers.Select(follower => follower with { Silence = Rounded(follower.Silence) });
        object[] lists = [.. followers, .. status.Refused, .. status.Hashes, .. status.Faults, .. status.Warnings];
        var rest = status with
        {
            DiskDelay = Rounded(status.DiskDelay),
            Followers = [],
            Refused = [],
            Hashes = [],
            Faults = [],
            Warnings = [],
        };
        return $"{rest} in life {status.Incarnation:x} with {string.Join(", ", lists)}";

        static TimeSpan Rounded(TimeSpan time) => TimeSpan.FromMilliseconds((long)time.TotalMilliseconds);
    }

    private void NoteRole()
    {
        _changes++;
        if (_raft.Role is Role.Candidate or Role.Leader)
            _stoodIn.Add(_raft.Term);
        if (_raft.Role == Role.Leader)
            _ledIn.Add(_raft.Term);
        if (_raft.Leader != NodeId.None)
            _leaders.Add(_raft.Leader);
    }

    private void CheckStatus()
    {
        var sent = StatusOf(_server);
        var truth = sent with
        {
            Id = _raft.Id,
            Role = _raft.Role,
            Term = _raft.Term,
            Leader = _raft.Leader,
            Commit = _raft.CommitIndex,
            Applied = _server.Replica.Applied,
            Configuration = _raft.Configuration,
            ConfigurationIndex = _raft.ConfigurationIndex,
            StoreBytes = _server.UsedBytes,
            MaxStoreBytes = _server.Limits.MaxStoreBytes,
            Sessions = _server.StateMachine.SessionCount,
            MaxSessions = _server.Limits.MaxSessions,
        };
        var frame = ReplyCodec.Write(new FrameWriter(), 1, new KvReply(KvStatus.Ok) { Server = sent });
        var received = ReplyCodec.TryRead(frame[Frame.HeaderBytes..], out var reply, out var error)
            ? Text(reply.Server!)
            : error;
        if (received != Text(truth))
            throw new InvariantViolationException(Property, $"a client reads {received} for {Text(truth)}");
        Require("the connections", sent.Connections!.Clients + sent.Connections.Servers, 0, _server.ConnectionCount);
    }

    private void CheckMetrics()
    {
        var series = ServerMetrics.Read(_server);
        var store = _server.StateMachine;
        var terms = _raft.Term.Value - _firstTerm.Value;
        Equal("etcd_server_has_leader", _raft.Leader == NodeId.None ? 0 : 1);
        Equal("etcd_server_is_leader", _raft.Role == Role.Leader ? 1 : 0);
        Equal("etcd_server_is_learner", _raft.Configuration.IsVoter(_raft.Id) ? 0 : 1);
        Between("etcd_server_leader_changes_seen_total", _leaders.Count, _changes);
        Between("raftkv_elections_started_total", _stoodIn.Count, terms);
        // After a pause, a candidate can win and be deposed in one turn.
        Between("raftkv_elections_won_total", _ledIn.Count, _stoodIn.Count);
        Equal("raftkv_term", _raft.Term.Value);
        foreach (var role in LabelNames<Role>.All)
            Equal($"raftkv_role {role.Label}", _raft.Role == role.Value ? 1 : 0);
        Equal("etcd_server_proposals_committed_total", _raft.CommitIndex.Value);
        Equal("etcd_server_proposals_applied_total", _server.Replica.Applied.Value);
        Equal("raftkv_log_entries", _raft.LastIndex - _raft.FirstIndex + 1);
        Between("raftkv_append_entries_sent_total", 0, _raft.ElectionsWon == 0 ? 0 : long.MaxValue);
        Between("raftkv_snapshot_bytes", _raft.Snapshot == SnapshotId.None ? 0 : 1, _machine.Disk.Volume.UsedBytes);
        Equal("raftkv_sessions", store.SessionCount);
        Equal("raftkv_keys", store.KeyCount);
        Equal("etcd_mvcc_db_total_size_in_use_in_bytes", series["etcd_mvcc_db_total_size_in_bytes"]);
        // The memory may set a lower limit, but none hides the quota.
        if (_server.Limits.MaxStoreBytes > 0)
            Between("etcd_server_quota_backend_bytes", 1, _server.Limits.MaxStoreBytes);
        // A rate needs its series from the start, but there is none for a result that has never occurred.
        foreach (var operation in LabelNames<KvOperation>.All)
            Between($"raftkv_operations_total {operation.Label} ok", 0, long.MaxValue);
        foreach (var name in series.Keys.Where(each => each.StartsWith("raftkv_operations", StringComparison.Ordinal)))
            Between(name, name.EndsWith(" ok", StringComparison.Ordinal) ? 0 : 1, long.MaxValue);

        void Equal(string name, long value) => Between(name, value, value);

        void Between(string name, long least, long most) =>
            Require(name, series.TryGetValue(name, out var value) ? value : null, least, most);
    }

    private void Require(string name, long? value, long least, long most)
    {
        if (!(value >= least && value <= most))
            throw new InvariantViolationException(
                Property, $"{_raft.Id} reports '{value}' for {name}, but the truth is {least} to {most}");
    }
}
