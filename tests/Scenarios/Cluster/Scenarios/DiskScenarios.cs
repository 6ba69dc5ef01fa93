using System.Runtime.CompilerServices;
using RaftKv.Rigs;
using RaftKv.Scenarios.Cluster.Mit;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Scenarios;

/// <summary>Disks that lose, damage, fail, fill up and hang, under a whole cluster.</summary>
public sealed class DiskScenarios
{
    private const int SnapshotEvery = 5;
    private const int CommandBytes = 500;
    private static readonly LedgerOptions _options = new() { SnapshotEvery = SnapshotEvery };
    private static readonly TimeSpan _recovery = 20 * Lab.ElectionTimeout;

    [Fact]
    public void Power_loss_after_every_disk_operation() => CrashAfterEveryDiskOperation(isPowerLoss: true);

    [Fact]
    public void Crash_after_every_disk_operation() => CrashAfterEveryDiskOperation(isPowerLoss: false);

    [Fact]
    public void A_server_with_a_flipped_bit_refuses_to_start() => LedgerLab.Run(3, lab =>
    {
        for (var command = 0; command < 3 * SnapshotEvery; command++)
            lab.One(lab.Fresh(), 3, retry: true, CommandBytes);
        var victim = lab.Random(3);
        lab.ExpectFaultOf(victim);
        lab.Crash(victim);
        // A node writes the file of its incarnation again from its log.
        var files = lab.Disks[victim].Volume.Files
            .Where(file => file.Key != IncarnationFile.Name && !file.Key.EndsWith(".tmp", StringComparison.Ordinal))
            .ToArray();
        var (file, offset, bit) = (files[lab.Random(files.Length)].Value, lab.Random(64), lab.Random(8));
        file.FlipBit(offset, bit);
        lab.Restart(victim);
        lab.Await("a refusal", () => lab.FaultOf(victim) is not null, _recovery);
        Assert.IsType<CorruptStorageException>(lab.FaultOf(victim));
        lab.One(lab.Fresh(), 2, retry: true);

        file.FlipBit(offset, bit);
        lab.Repair(victim);
        lab.OneOnAll();
    }, _options);

    [Fact]
    public void A_server_stops_after_one_failed_fsync() =>
        FailDisk(faults => faults.NextFlushFails = true, faults => faults.NextFlushFails = false);

    [Fact]
    public void A_server_with_a_full_disk_waits_and_then_catches_up() => LedgerLab.Run(
        3,
        lab =>
        {
            Agree(lab, commands: 3);
            var victim = lab.Random(3);
            var faults = lab.Disks[victim].Volume.Faults;
            faults.CapacityBytes = 0;
            for (var command = 0; command < 30; command++)
                lab.One(lab.Fresh(), 2, retry: true, CommandBytes);
            Assert.NotNull(lab.RaftOf(victim));

            faults.CapacityBytes = long.MaxValue;
            lab.OneOnAll();
        },
        _options);

    [Fact]
    public void A_disk_that_hangs_for_30_s_does_not_delay_other_servers() => KvLab.Run(3, lab =>
    {
        var traffic = new Traffic(lab, clients: 3);
        var leader = lab.CheckOneLeader();
        for (var more = 0; more < 2; more++)
        {
            var victim = (leader + more) % 3;
            var end = lab.World.Now + TimeSpan.FromSeconds(30);
            lab.Disks[victim].Volume.Faults.HangsUntilTicks = end.Ticks;
            while (lab.World.Now < end)
            {
                traffic.AwaitProgress(_recovery);
                lab.Sleep(Lab.ElectionTimeout);
            }
        }

        traffic.Stop();
    });

    /// <summary>
    /// Repeats the same run, and crashes a server after each of its disk operations in turn. The run has elections,
    /// entries in several segments, snapshots, compaction, and a snapshot from another server.
    /// </summary>
    private static void CrashAfterEveryDiskOperation(bool isPowerLoss, [CallerMemberName] string test = "") =>
        ScenarioSeeds.ForEach(test, seed =>
        {
            for (var (last, isReached) = (1, true); isReached; last++)
            {
                LedgerLab.RunOnce(seed, 3, _options, lab =>
                {
                    var victim = lab.Random(3);
                    var left = last;
                    lab.Disks[victim].Volume.Faults.Operated = () =>
                    {
                        if (--left != 0)
                            return;
                        lab.Hosts[victim].Crash(isPowerLoss);
                        lab.World.After(Lab.ElectionTimeout, () =>
                        {
                            if (!lab.IsUp(victim))
                                lab.Hosts[victim].Start();
                        });
                    };
                    Live(lab, victim);
                    isReached = left <= 0;
                });
            }
        });

    private static void Live(LedgerLab lab, int victim)
    {
        Agree(lab, commands: 4);
        lab.Network.Disconnect(victim);
        Agree(lab, commands: 2 * SnapshotEvery);
        lab.Network.Connect(victim);
        lab.Sleep(2 * Lab.ElectionTimeout);
        Agree(lab, commands: SnapshotEvery);
        lab.Sleep(Lab.HeartbeatInterval);
    }

    private static void Agree(LedgerLab lab, int commands)
    {
        for (var command = 0; command < commands; command++)
            lab.One(lab.Fresh(), 2, retry: true, CommandBytes);
    }

    /// <summary>
    /// A server must stop when its disk fails, and acknowledge nothing more. The others continue. After a restart, the
    /// server finds out which data is durable.
    /// </summary>
    private static void FailDisk(
        Action<DiskFaults> fail, Action<DiskFaults> repair, [CallerMemberName] string test = "") =>
        LedgerLab.Run(3, lab =>
        {
            Agree(lab, commands: 3);
            var victim = lab.Random(3);
            lab.ExpectFaultOf(victim);
            fail(lab.Disks[victim].Volume.Faults);
            for (var command = 0; command < 100 && lab.FaultOf(victim) is null; command++)
                lab.One(lab.Fresh(), 2, retry: true, CommandBytes);
            Assert.IsType<IOException>(lab.FaultOf(victim), exactMatch: false);
            Assert.Null(lab.RaftOf(victim));
            Agree(lab, commands: 3);

            repair(lab.Disks[victim].Volume.Faults);
            lab.Repair(victim);
            lab.OneOnAll();
        }, _options, test);
}
