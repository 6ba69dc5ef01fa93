using System.Text;
using RaftKv.Consensus;
using RaftKv.Linearizability;
using RaftKv.Rigs;
using Samples;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>A custom state machine under crashes, power losses and partitions.</summary>
public sealed class LockTableScenarios
{
    [Theory]
    [InlineData("add five")]
    [InlineData("open door")]
    [InlineData("take front\ndoor alice")]
    public void A_malformed_command_fails_and_stops_no_server(string command) =>
        LockTableLab.Run(3, lab =>
        {
            Assert.False(lab.Do(command, out _).Done);
            Assert.True(lab.Do("take door alice", out _).Done);
        });

    [Fact]
    public void Locks_and_counters_stay_correct_under_leader_faults() =>
        LockTableLab.Run(3, lab =>
        {
            var (least, most) = (0, 0);
            for (var round = 0; round < 12; round++)
            {
                lab.Do("add 1", out var attempts);
                (least, most) = (least + 1, most + attempts);
                var owner = $"c{round % 2}";
                Assert.True(lab.Do($"take door {owner}", out _).Done);
                Strike(lab);
                var other = lab.Do($"take door other", out _);
                Assert.Equal((false, owner), (other.Done, other.Owner));
                Assert.False(lab.Do("give door other", out _).Done);
                // The answer to a retry names another owner or none, because the first attempt has already released the
                // lock.
                lab.Do($"give door {owner}", out _);
                Repair(lab);
            }

            var leader = lab.AwaitOneLeaderOfAll();
            for (var server = 0; server < 3; server++)
            {
                var (outcome, answer) = lab.Ask(
                    server, each => each.QueryAsync(Encoding.UTF8.GetBytes("door")))!.Value;
                Assert.Equal(ReadStatus.Ready, outcome.Status);
                Assert.Null(answer.Owner);
                Assert.InRange(answer.Counter, least, most);
            }

            Assert.NotEqual(default, lab.RaftOf(leader)!.Snapshot);
        });

    [Fact]
    public void The_history_of_the_lock_table_is_linearizable_under_faults() =>
        LockTableLab.Run(3, lab =>
        {
            var history = new HistoryRecorder<LockInput, LockResult>();
            LockClient[] clients = [.. Enumerable.Range(1, 3).Select(number => new LockClient(lab, history, number))];
            foreach (var client in clients)
                client.Next();
            for (var round = 0; round < 6; round++)
            {
                Strike(lab);
                lab.Sleep(lab.Choose.Between("struck", TimeSpan.Zero, 2 * Lab.ElectionTimeout));
                Repair(lab);
            }

            lab.AwaitOneLeaderOfAll();
            foreach (var client in clients)
                client.IsStopped = true;
            lab.Await("the clients' end", () => clients.All(client => client.IsDone), Lab.ElectionTimeout);
            var budget = new Budget { Steps = 20_000_000 };
            Assert.Equal(Verdict.Linearizable, Checker.Check(new LockModel(), history.ToHistory(), budget).Verdict);
            Assert.All(clients, client => Assert.True(client.Answers > 20));
        });

    [Fact]
    public void A_late_server_answers_correctly_after_a_snapshot_install() =>
        LockTableLab.Run(3, lab =>
        {
            var leader = lab.AwaitOneLeaderOfAll();
            var late = (leader + 1) % 3;
            lab.Do("take door c1", out _);
            lab.Crash(late);
            var (least, most) = (0, 0);
            for (var round = 0; round < 30; round++)
            {
                lab.Do("add 1", out var attempts);
                (least, most) = (least + 1, most + attempts);
            }

            var first = lab.RaftOf(lab.CheckOneLeader())!.FirstIndex;
            lab.Restart(late);
            lab.Await("recovery", () => lab.RaftOf(late) is not null, Lab.ElectionTimeout);
            Assert.True(lab.AppliedBy(late).Next < first, $"{lab.AppliedBy(late)} {first}");
            lab.AwaitOneLeaderOfAll();
            lab.Await("the snapshot", () => lab.RaftOf(late)!.Snapshot.Index.Next >= first, Lab.ElectionTimeout);
            var (outcome, answer) = lab.Ask(late, each => each.QueryAsync("door"u8.ToArray()))!.Value;
            Assert.Equal((ReadStatus.Ready, "c1"), (outcome.Status, answer.Owner));
            Assert.InRange(answer.Counter, least, most);
        });

    private static void Strike(LockTableLab lab)
    {
        var leader = lab.CheckOneLeader();
        switch (lab.Random(3))
        {
            case 0:
                lab.Network.Disconnect(leader);
                break;
            case 1:
                lab.Crash(leader);
                break;
            default:
                lab.RestartAll();
                break;
        }
    }

    private static void Repair(LockTableLab lab)
    {
        for (var server = 0; server < lab.Servers; server++)
        {
            if (!lab.IsUp(server))
                lab.Restart(server);
            lab.Network.Connect(server);
        }
    }
}
