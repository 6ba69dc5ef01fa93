using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.Parts.Scripts;

/// <summary>The scripts in testdata of etcd's raft. Each test has the name of the original.</summary>
public sealed class InteractionScripts
{
    private const string Room = "tests/Parts/Scripts/Interaction/";

    [Fact]
    public void campaign() => Run();

    [Fact]
    public void single_node() => Run();

    [Fact]
    public void campaign_learner_must_vote() => Run();

    [Fact]
    public void prevote() => Run();

    [Fact]
    public void prevote_checkquorum() => Run();

    [Fact]
    public void checkquorum() => Run();

    [Fact]
    public void forget_leader() => Run();

    [Fact]
    public void forget_leader_prevote_checkquorum() => Run();

    [Fact]
    public void forget_leader_read_only_lease_based() => Run();

    [Fact]
    public void probe_and_replicate() => Run();

    [Fact]
    public void replicate_pause() => Run();

    [Fact]
    public void heartbeat_resp_recovers_from_probing() => Run();

    [Fact]
    public void lagging_commit() => Run();

    [Fact]
    public void slow_follower_after_compaction() => Run();

    [Fact]
    public void snapshot_succeed_via_app_resp() => Run();

    [Fact]
    public void snapshot_succeed_via_app_resp_behind() => Run();

    [Fact]
    public void async_storage_writes() => Run();

    [Fact]
    public void async_storage_writes_append_aba_race() => Run();

    [Fact]
    public void confchange_v1_add_single() => Run();

    [Fact]
    public void confchange_v1_remove_leader() => Run();

    [Fact]
    public void confchange_v1_remove_leader_stepdown() => Run();

    [Fact]
    public void confchange_v2_add_single_auto() => Run();

    [Fact]
    public void confchange_v2_add_single_explicit() => Run();

    [Fact]
    public void confchange_v2_add_double_auto() => Run();

    [Fact]
    public void confchange_v2_add_double_implicit() => Run();

    [Fact]
    public void confchange_v2_replace_leader() => Run();

    [Fact]
    public void confchange_v2_replace_leader_stepdown() => Run();

    [Fact]
    public void confchange_disable_validation() => Run();

    [Fact]
    public void Every_script_has_a_test() => ScriptFile.AssertTested(typeof(InteractionScripts), Room);

    private static void Run([CallerMemberName] string name = "") =>
        ScriptFile.Check(Room + name + ".txt", new InteractionScript());
}
