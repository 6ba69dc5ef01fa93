using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>One version rejects an enum member, and the next may delete it.</summary>
public sealed class RemovedMemberTests
{
    [Fact]
    public void An_old_client_stops_no_server_that_has_deleted_the_member() => ClassLab.Run<Retiring>(async lab =>
    {
        await lab.DeployAsync<Deleting>(1, 2);
        await lab.LeadAsync(3);
        var rejection = await Assert.ThrowsAsync<KvRejectedException>(
            () => lab.Client<Offering>().CallAsync(w => w.Choose(Offering.Plan.Team)));
        Assert.Contains("Plan has no member Team in version 2", rejection.Message, StringComparison.Ordinal);
        await lab.Client<Offering>().CallAsync(w => w.Choose(Offering.Plan.Free));
        await lab.DeployAsync<Deleting>(3);
        Assert.Equal([3, 3, 3], lab.Versions);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void Code_that_skips_the_removing_version_stops_and_can_go_back() => ClassLab.Run<Offering>(async lab =>
    {
        lab.Cluster.ExpectsFault = true;
        await lab.DeployAsync<Deleting>();
        await lab.Cluster.StopAsync(1);
        await lab.Cluster.StartAsync(1);
        Assert.Contains("Run version 2 on all servers first", Assert.Single(lab.Faults), StringComparison.Ordinal);
        await lab.RestAsync();
        Assert.True(lab.Server(1).Replica.IsStopped);
        Assert.Equal(1, lab.Logged("need Plan.Team, which this code has deleted. Run version 2"));
        await lab.Client<Offering>().CallAsync(w => w.Choose(Offering.Plan.Free));
        await lab.DeployAsync<Retiring>(1, 2, 3);
        Assert.Equal([2, 2, 2], lab.Versions);
    });

    [Fact]
    public void Such_code_serves_while_the_cluster_needs_it() => ClassLab.Run<Offering>(async lab =>
    {
        await lab.LeadAsync(3);
        await lab.Cluster.StopAsync(2);
        await lab.DeployAsync<Deleting>(1);
        await lab.Client<Offering>().CallAsync(w => w.Choose(Offering.Plan.Free));
        await lab.Cluster.StartAsync(2);
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
        Assert.Equal(2, lab.Logged("still accepts Plan.Team"));
        await lab.DeployAsync<Deleting>(3);
        Assert.Equal([3, 3, 3], lab.Versions);
    });

    [Fact]
    public void Such_code_lets_the_removing_version_of_the_others_begin() => ClassLab.Run<Offering>(async lab =>
    {
        await lab.DeployAsync<Retiring>(1, 2);
        await lab.DeployAsync<Deleting>(3);
        Assert.Equal([2, 2, 2], lab.Versions);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void Code_that_skips_the_removal_of_a_command_stops_too() => ClassLab.Run<Offering>(async lab =>
    {
        lab.Cluster.ExpectsFault = true;
        await lab.DeployAsync<Closed>(1);
        Assert.Equal(1, lab.Logged("need Closed.Choose(), which this code has deleted. Run the version from 2 to 3"));
    });

    [Fact]
    public void A_version_waits_for_the_clean_up_and_does_not_search_again_meanwhile() => ClassLab.Run<Offering>(
        async lab =>
        {
            var wallet = lab.Client<Retiring>();
            await wallet.CallAsync(w => w.Choose(Retiring.Plan.Team));
            await lab.DeployAsync<Retiring>(1, 2, 3);
            var leader = lab.Cluster.Leader;
            Assert.Contains("the field _plan holds Plan.Team", leader.Class!.Leader.Obstacle, StringComparison.Ordinal);
            List<string> pauses = [];
            leader.StateMachine.State.Class.Object.Worker.Pausing += cause => pauses.Add(cause.Text);
            for (var round = 0; round < 3; round++)
            {
                await wallet.CallAsync(w => w.Choose(Retiring.Plan.Team));
                await lab.RestAsync();
            }

            Assert.Equal(["a comparison of the state"], pauses.Where(cause => cause.Length > 0).Distinct());
            Assert.Equal([1, 1, 1], lab.Versions);
            await wallet.CallAsync(w => w.Choose(Retiring.Plan.Free));
            await lab.RestAsync();
            Assert.Equal([2, 2, 2], lab.Versions);
            Assert.Empty(lab.Faults);
        },
        lab => lab.Serving = lab.Serving with { CompareEvery = TimeSpan.FromMilliseconds(100) });

    [Fact]
    public void A_version_of_release_0_5_0_keeps_the_member_and_warns() => ClassLab.Run<Retiring>(
        async lab =>
        {
            var wallet = lab.Client<Retiring>();
            lab.HasOldSchema = false;
            for (var id = 1; id <= 3; id++)
            {
                await wallet.CallAsync(w => w.Choose(Retiring.Plan.Team));
                await lab.DeployAsync<Retiring>(id);
            }

            Assert.Equal(Retiring.Plan.Team, await wallet.CallAsync(w => w.Choose(Retiring.Plan.Team)));
            var status = await lab.Clerk.GetStatusAsync(lab.Cluster.AddressOf(1));
            Assert.Equal((nameof(Retiring), 2), (status.ClassName, status.ClassVersion));
            Assert.Contains("still accepts Plan.Team", Assert.Single(status.Warnings), StringComparison.Ordinal);
            Assert.Empty(lab.Faults);
        },
        lab => lab.HasOldSchema = true);

    [Fact]
    public void No_version_with_the_new_rules_begins_beside_a_server_of_0_5_0() => ClassLab.Run<Offering>(async lab =>
    {
        await lab.DeployAsync<Retiring>(1, 2);
        lab.HasOldSchema = true;
        await lab.DeployAsync<Retiring>(3);
        await lab.LeadAsync(1);
        await lab.LeadAsync(3);
        Assert.Equal([1, 1, 1], lab.Versions);
    });

    [Fact]
    public void A_stop_names_the_command_and_the_code_to_put_back()
    {
        var old = ReplicatedClass.ForServer(typeof(Retiring));
        var state = new ClassState(new KvOptions { Class = ReplicatedClass.ForServer(typeof(Deleting)) });
        var stamp = new ClassStamp(2, new(1), 1, []);
        var upgrade = LeaderCalls.Upgrade with { Value = old.WithCases.Encode() };
        state.Apply(new(1), stamp, upgrade, checksTimers: true, CommandParts.None);
        var call = old.Find("Choose")!.Encode([Retiring.Plan.Team], old.CallerRules);
        state.Apply(new(7), stamp, call, checksTimers: true, CommandParts.None);
        var stop = Assert.Throws<InvalidOperationException>(() => state.Run(call));
        string[] texts = ["Deleting.Choose", "no member Team in this code", "Put it back", "command 1, in entry 7"];
        Assert.All(texts, text => Assert.Contains(text, stop.Message, StringComparison.Ordinal));
    }

    [Fact]
    public void A_recording_reports_a_member_that_blocks_the_version_or_is_deleted_too_early()
    {
        var recording = new ClassTest<Offering>().Call((w, _) => w.Choose(Offering.Plan.Team)).Record();
        List<string> warnings = [];
        new ClassTest<Retiring>().OnWarning(warnings.Add).Replay(recording);
        Assert.Contains("the field _plan holds Plan.Team", Assert.Single(warnings), StringComparison.Ordinal);

        recording = new ClassTest<Offering>().Call((w, _) => w.Choose(Offering.Plan.Free)).Record();
        var failure = Assert.Throws<ClassTestException>(() => new ClassTest<Hasty>().Replay(recording));
        Assert.Contains("need Plan.Team", failure.Message, StringComparison.Ordinal);

        warnings.Clear();
        var ofOldRelease = recording.Replace("(ranges)", "(unknown)", StringComparison.Ordinal);
        new ClassTest<Hasty>().OnWarning(warnings.Add).Replay(ofOldRelease);
        Assert.Contains("Plan.Team, which this code has deleted", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_recording_leaves_out_the_calls_that_its_version_rejects()
    {
        var recording = new ClassTest<Retiring>()
            .Call((w, _) => w.Choose(Retiring.Plan.Team))
            .Call((w, _) => w.Choose(Retiring.Plan.Free))
            .Record();

        Assert.Contains("Free", recording, StringComparison.Ordinal);
        Assert.DoesNotContain("Team", recording, StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_that_cannot_read_a_result_says_that_the_command_was_applied() => ClassLab.Run<Offering>(
        async lab =>
        {
            await lab.Client<Offering>().CallAsync(w => w.Choose(Offering.Plan.Team));
            var failure = await Assert.ThrowsAsync<InvalidDataException>(
                () => lab.Client<Hasty>().CallAsync(w => w.Choose(Hasty.Plan.Free)));
            Assert.StartsWith("Hasty.Choose was applied", failure.Message, StringComparison.Ordinal);
        });

    private abstract class Wallet<TPlan>
        where TPlan : struct
    {
        private TPlan _plan;

        /// <summary>Returns the former plan.</summary>
        public TPlan Choose(TPlan plan)
        {
            var former = _plan;
            _plan = plan;
            return former;
        }
    }

    [ClassVersion(1)]
    private sealed class Offering : Wallet<Offering.Plan>
    {
        public enum Plan
        {
            Free,
            Team,
        }
    }

    [ClassVersion(2)]
    private sealed class Retiring : Wallet<Retiring.Plan>
    {
        [Removed(nameof(Team))]
        public enum Plan
        {
            Free,
            Team,
        }
    }

    [ClassVersion(2)]
    private class Hasty : Wallet<Hasty.Plan>
    {
        [Removed("Team")]
        public enum Plan
        {
            Free,
        }
    }

    [ClassVersion(3)]
    private sealed class Deleting : Hasty;

    [ClassVersion(4), Removed("Choose", "_plan")]
    private sealed class Closed;
}
