using System.Text.Json;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Node.Commands;
using RaftKv.Platform;
using Xunit;

namespace RaftKv.Parts.Node;

public sealed class StatusReportTests
{
    private static readonly Configuration _members = new([
        new Member(new NodeId(1), "a:1", MemberRole.Voter),
        new Member(new NodeId(2), "b:1", MemberRole.Voter),
        new Member(new NodeId(3), "c:1", MemberRole.Voter),
        new Member(new NodeId(12), "long.name:7001", MemberRole.Learner),
    ]);

    private readonly StatusReport _report = new();

    [Fact]
    public void The_report_has_one_aligned_line_per_server()
    {
        Answer("long.name:7001", Server(12, Role.Follower, leader: 1, applied: 80));
        Fail("c:1", "unreachable: Connection refused");
        Answer("a:1", Server(1, Role.Leader, leader: 1, applied: 100) with { Release = "0.3.0" });
        Answer("b:1", Server(2, Role.Follower, leader: 1, applied: 101));
        Fail("elsewhere:2", "no response in time");
        Assert.Equal(
            """
            NODE  ADDRESS         ROLE      TERM  COMMIT  APPLIED  LEADER  LAG  RELEASE
            1     a:1             leader       7     100      100       1    0    0.3.0
            2     b:1             follower     7     101      101       1    0        -
            12    long.name:7001  learner      7      80       80       1   20        -
            3     c:1             unreachable: Connection refused
            -     elsewhere:2     is no member; no response in time
            """,
            string.Join('\n', _report.Lines()));
        Assert.Null(_report.Problem());
    }

    [Fact]
    public void The_JSON_has_the_rows_the_remarks_and_the_verdict()
    {
        Answer("a:1", Server(1, Role.Leader, leader: 1, applied: 100));
        Answer("b:1", Server(2, Role.Follower, leader: 1, applied: 80) with { Faults = ["a \"fault\""] });
        Fail("c:1", "unreachable");

        using var json = JsonDocument.Parse(_report.ToJson());

        var status = json.RootElement;
        Assert.False(status.GetProperty("healthy").GetBoolean());
        Assert.Equal(_report.Problem(), status.GetProperty("problem").GetString());
        Assert.Equal(1, status.GetProperty("leader").GetInt32());
        Assert.Equal("node 2: a \"fault\"", status.GetProperty("remarks")[0].GetString());
        string[] names = ["id", "address", "role", "term", "commit", "applied", "leader", "lag", "error"];
        Assert.Equal(
            ["1|a:1|leader|7|100|100|1|0|", "2|b:1|follower|7|80|80|1|20|", "3|c:1|||||||unreachable"],
            status.GetProperty("nodes").EnumerateArray().Select(
                node => string.Join('|', names.Select(name => node.GetProperty(name)))));
    }

    [Fact]
    public void Two_lives_of_a_cluster_are_two_clusters()
    {
        Answer("a:1", Server(1, Role.Leader) with { Incarnation = 8 });
        Answer("b:1", Server(2, Role.Follower));
        Answer("c:1", Server(3, Role.Follower) with { Incarnation = 16 });
        Assert.Contains("different clusters of the same name: [a:1] and [c:1]", _report.Problem());
    }

    [Fact]
    public void The_report_shows_what_the_leader_knows_about_its_followers()
    {
        Answer("a:1", Server(1, Role.Leader) with
        {
            Followers =
            [
                new(new NodeId(2)) { SnapshotBytesReceived = 41_500_000, SnapshotBytes = 119_100_000 },
                new(new NodeId(3)) { HasLostData = true },
                new(new NodeId(12)) { Refusal = "this is n9, not n12" },
            ],
            Sessions = 9_500,
            MaxSessions = 10_000,
        });
        Answer("d:1", Server(5, Role.Follower) with
        {
            IsStarting = true,
            StartBytesRead = 2_000,
            StartBytes = 9_500,
            Refused = [new(new NodeId(9), "x:1", "n5 belongs to another cluster")],
        });
        Answer("b:1", Server(2, Role.Leader) with
        {
            Term = new Term(6),
            Followers = [new(new NodeId(1)) { HasLostData = true }],
        });
        Assert.Equal(
            [
                "node 2: is receiving a snapshot, 41 of 120 MB",
                "node 3: has lost data: its directory was wiped or replaced by an old copy; "
                + "start it with its own volume, or else stop it, remove it and add a new node with a new id",
                "node 12: refuses the leader: this is n9, not n12",
                "node 1: 9500 of 10000 client sessions are open; new clients take the place of idle ones",
                "node 5: is starting; has read 2 of 10 kB of its data",
                "node 9 at x:1: is refused: n5 belongs to another cluster",
                "The cluster stops if node 1 or node 2 fails.",
            ],
            _report.Remarks());
        Assert.Equal("The health check fails for node 3; the reasons are above.", _report.Problem());
    }

    [Fact]
    public void A_follower_that_needs_snapshot_after_snapshot_needs_the_operator()
    {
        Answer("a:1", Server(1, Role.Leader) with { Followers = [new(new NodeId(3)) { RepeatsSnapshots = true }] });
        Answer("b:1", Server(2, Role.Follower));

        Assert.StartsWith("node 3: needs snapshot after snapshot", _report.Remarks().First(), StringComparison.Ordinal);
        Assert.Equal("The health check fails for node 3; the reasons are above.", _report.Problem());
    }

    [Fact]
    public void The_report_names_the_server_whose_data_differs()
    {
        // The servers have applied different numbers of entries, but all know the state after entry 2000.
        Answer("a:1", Server(1, Role.Leader) with { Hashes = [new(new(2000), 5), new(new(2300), 9)] });
        Answer("b:1", Server(2, Role.Follower) with { Hashes = [new(new(2000), 5), new(new(2100), 7)] });
        Assert.Null(_report.Problem());
        Answer("c:1", Server(3, Role.Follower) with { Hashes = [new(new(1000), 8), new(new(2000), 6)] });
        Assert.Equal(
            "After entry 2000, node 3 has other data than node 1 and node 2. Keep a copy of the directory of node 3, "
            + "which may have writes that the others lack. Then replace node 3.",
            _report.Problem());
    }

    [Fact]
    public void The_report_shows_each_disk_and_warns_of_one_without_twice_the_needed_space()
    {
        Answer("a:1", Server(1, Role.Leader) with { Disk = new DiskSpace(900_000_000, 500_000_000, 100_000_000) });
        Answer("b:1", Server(2, Role.Follower) with { Disk = new DiskSpace(800_000_000, 500_000_000, 100_000_000) });

        Assert.Equal(
            [
                "node 1: the disk has 900 MB free; the node needs 500 MB, and can reclaim 100 MB",
                "node 2: the disk has 800 MB free; the node needs 500 MB, and can reclaim 100 MB; enlarge the disk, or "
                + "delete keys",
            ],
            _report.Remarks().SkipLast(1));
    }

    [Fact]
    public void The_report_warns_when_the_store_is_nearly_full()
    {
        Answer("a:1", Server(1, Role.Leader) with { StoreBytes = 41 << 20, MaxStoreBytes = 120 << 20 });
        Answer("b:1", Server(2, Role.Follower) with { StoreBytes = 41 << 20, MaxStoreBytes = 120 << 20 });
        Assert.Equal(["node 1: the store takes 41 of 120 MiB (34 % of the quota)"], _report.Remarks().SkipLast(1));

        Answer("c:1", Server(3, Role.Leader) with
        {
            Term = new Term(9),
            StoreBytes = 114 << 20,
            MaxStoreBytes = 120 << 20,
        });
        Assert.Contains(
            "node 3: the store takes 114 of 120 MiB (95 % of the quota); delete keys, or raise MaxStoreMegabytes "
            + "(--quota-backend-bytes) on every node",
            _report.Remarks());
    }

    [Theory]
    [InlineData(1_000_000, 1 << 20, "976 of 1024 KiB (95 %")]
    [InlineData(3_000_000, 3 << 20, "2929 of 3072 KiB (95 %")]
    [InlineData(1000, 1024, "1000 of 1024 bytes (97 %")]
    public void The_sizes_of_a_small_store_agree_with_its_percentage(long bytes, long quota, string expected)
    {
        Answer("a:1", Server(1, Role.Leader) with { StoreBytes = bytes, MaxStoreBytes = quota });
        Assert.StartsWith($"node 1: the store takes {expected}", _report.Remarks().First(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_report_advises_no_larger_quota_when_the_memory_is_full()
    {
        Answer("a:1", Server(1, Role.Leader) with
        {
            StoreBytes = 90 << 10,
            MaxStoreBytes = 100 << 10,
            IsShortOfMemory = true,
        });
        Assert.Equal("node 1: the store takes 90 of 100 KiB (90 % of the quota)", _report.Remarks().First());
    }

    [Fact]
    public void The_report_names_the_members_that_were_not_asked()
    {
        Answer("localhost:1", Server(1, Role.Follower));
        Fail("b:1", "no response in time");
        Assert.Equal(["c:1", "long.name:7001"], _report.First.NotAsked());
    }

    [Fact]
    public void The_report_says_when_the_next_failure_stops_the_cluster_and_finds_no_problem_in_it()
    {
        Answer("a:1", Server(1, Role.Leader));
        Answer("long.name:7001", Server(12, Role.Follower));
        Assert.Empty(_report.Remarks());

        Answer("b:1", Server(2, Role.Follower));
        Assert.Equal(["The cluster stops if node 1 or node 2 fails."], _report.Remarks());
        Assert.Null(_report.Problem());

        Answer("c:1", Server(3, Role.Follower));
        Assert.Empty(_report.Remarks());
    }

    [Fact]
    public void Members_that_have_lost_their_files_do_not_count_as_working()
    {
        Answer("a:1", Server(1, Role.Follower) with { HasLostFiles = true });
        Answer("b:1", Server(2, Role.Follower));
        Assert.Empty(_report.Remarks());

        Answer("c:1", Server(3, Role.Leader));
        Assert.Equal(["The cluster stops if node 2 or node 3 fails."], _report.Remarks());
    }

    [Fact]
    public void Learners_do_not_count_toward_a_majority()
    {
        Answer("a:1", Server(1, Role.Leader));
        Answer("long.name:7001", Server(12, Role.Follower));
        Assert.Equal("No majority of the voters has answered.", _report.Problem());
        Answer("b:1", Server(2, Role.Follower));
        Assert.Null(_report.Problem());
    }

    [Fact]
    public void Nobody_is_advised_to_recover_while_a_node_reads_its_data()
    {
        Answer("a:1", Server(1, Role.Follower));
        Assert.Contains("raftkv recover", _report.AdviceWithoutMajority);

        Answer("b:1", Server(2, Role.Follower) with { IsStarting = true, StartBytes = 9_500 });

        Assert.False(_report.HasMajority);
        Assert.StartsWith("Some nodes are still reading", _report.AdviceWithoutMajority);
        Assert.DoesNotContain("recover", _report.AdviceWithoutMajority);
    }

    [Fact]
    public void Without_a_leader_the_report_shows_a_problem_and_no_lag()
    {
        Answer("a:1", Server(1, Role.Follower));
        Answer("b:1", Server(2, Role.PreCandidate));
        Assert.Equal("There is no leader.", _report.Problem());
        Assert.Equal("2     b:1      candidate     7       0        0       -    -        -", _report.Lines().Last());
    }

    [Fact]
    public void The_report_names_a_stuck_disk_of_the_leader_as_a_problem()
    {
        Answer("a:1", Server(1, Role.Follower));
        Answer("b:1", Server(2, Role.Follower) with { DiskDelay = TimeSpan.FromSeconds(61.2) });
        Answer("c:1", Server(3, Role.Leader) with { DiskDelay = TimeSpan.FromMilliseconds(900) });
        Assert.Equal(["node 2: the disk is hanging; a write has been waiting for 61.2 s"], _report.Remarks());
        Assert.Null(_report.Problem());

        var hanging = new StatusReport();
        hanging.First.Add([
            new("b:1", Server(2, Role.Follower), null),
            new("c:1", Server(3, Role.Leader) with { DiskDelay = TimeSpan.FromSeconds(5) }, null),
        ]);
        Assert.Equal($"{new NodeId(3).Name} leads, but its disk is stuck, so it may refuse writes.", hanging.Problem());
    }

    [Fact]
    public void With_two_leaders_the_lag_is_measured_against_the_newer_one()
    {
        Answer("a:1", Server(1, Role.Leader, applied: 500));
        Answer("b:1", Server(2, Role.Leader, applied: 100) with { Term = new Term(8) });
        Answer("c:1", Server(3, Role.Follower, applied: 90));
        Assert.Equal("n1 and n2 both claim to lead. Run the command again.", _report.Problem());
        Assert.EndsWith("   10        -", _report.Lines().Last(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_with_two_addresses_counts_once()
    {
        Answer("a:1", Server(1, Role.Leader));
        Answer("localhost:1", Server(1, Role.Leader));
        Answer("b:1", Server(2, Role.Follower));
        Assert.Null(_report.Problem());
    }

    [Fact]
    public void The_report_marks_removed_and_joining_servers()
    {
        var before = new Configuration([.. _members.Members, new Member(new NodeId(4), "d:1", MemberRole.Voter)]);
        Answer("a:1", Server(1, Role.Leader));
        Answer("d:1", Server(4, Role.Follower) with { Configuration = before, ConfigurationIndex = new LogIndex(3) });
        Answer("e:1", Server(5, Role.Follower) with { Configuration = Configuration.Empty });
        Assert.Equal(["leader", "removed", "joining"], _report.Lines().Skip(1).Select(line => line.Split(
            ' ', StringSplitOptions.RemoveEmptyEntries)[2]));
    }

    [Fact]
    public void The_report_distinguishes_refusals_from_silence()
    {
        _report.First.Add([new ServerAnswer("a:1", null, new ClerkRefusedException("of another cluster"))]);
        Assert.True(_report.AllRefuse);
        Fail("b:1", "no response in time");
        Assert.False(_report.AllRefuse);
    }

    [Fact]
    public void The_report_names_the_nodes_of_another_cluster()
    {
        Answer("a:1", Server(1, Role.Leader) with { Configuration = new([_members.Members[0]], founding: 1) });
        var ours = new Configuration(_members.Members, founding: 2);
        Answer("b:1", Server(2, Role.Leader) with { Configuration = ours });
        Answer("c:1", Server(3, Role.Follower) with { Configuration = ours });
        Assert.Contains("different clusters of the same name: [a:1] and [b:1, c:1]", _report.Problem());
    }

    [Theory]
    [InlineData("c:1", nameof(TlsFault.RefusedCertificate), true)]
    [InlineData("alias:1", nameof(TlsFault.RefusedCertificate), false)]
    [InlineData("alias:1", nameof(TlsFault.ExpiredCertificate), true)]
    [InlineData("c:1", nameof(TlsFault.Mismatch), false)]
    public void A_refused_certificate_is_a_fault_at_the_address_of_a_member(string address, string why, bool isFault)
    {
        Answer("a:1", Server(1, Role.Leader));
        Answer("b:1", Server(2, Role.Follower));
        Fail(address, "the peer's certificate (CN=it has expired) is refused", Enum.Parse<TlsFault>(why));
        Assert.Equal(isFault, _report.Problem() is not null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stuck_voter_is_a_fault_and_counts_as_down(bool saysSoItself)
    {
        var (own, seen) = saysSoItself
            ? (MemberCondition.Stuck, MemberCondition.Current)
            : (MemberCondition.Current, MemberCondition.Stuck);
        Answer("a:1", Server(1, Role.Leader) with { Followers = [new(new(2)), new(new(3)) { Condition = seen }] });
        Answer("b:1", Server(2, Role.Follower));
        Answer("c:1", Server(3, Role.Follower) with { Condition = own });

        Assert.Equal("The health check fails for node 3; the reasons are above.", _report.Problem());
        Assert.Contains("The cluster stops if node 1 or node 2 fails.", _report.Remarks());
    }

    [Fact]
    public void A_voter_that_is_behind_fails_the_status_as_it_fails_its_health_check()
    {
        var behind = MemberCondition.Behind;
        Answer("a:1", Server(1, Role.Leader) with { Followers = [new(new(2)), new(new(3)) { Condition = behind }] });
        Answer("b:1", Server(2, Role.Follower));
        Answer("c:1", Server(3, Role.Follower) with { Condition = behind, ConditionRemarks = ["it is behind"] });

        Assert.Equal("The health check fails for node 3; the reasons are above.", _report.Problem());
        Assert.Equal(["node 3: it is behind"], _report.Remarks());
    }

    private static ServerStatus Server(int id, Role role, int leader = 0, long applied = 0) => new(
        new NodeId(id), role, new Term(7), new NodeId(leader), new LogIndex(applied), new LogIndex(applied), _members,
        new LogIndex(5));

    private void Answer(string address, ServerStatus status) =>
        _report.First.Add([new ServerAnswer(address, status, null)]);

    private void Fail(string address, string why, TlsFault tlsFault = TlsFault.None) =>
        _report.First.Add([new(address, null, new ClerkUnavailableException(why) { TlsFault = tlsFault })]);
}
