using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Founders without data, beside a cluster that does not answer their questions.</summary>
public sealed class SecondFoundingScenarios
{
    [Fact]
    public void Wiped_founders_wait_while_a_member_calls_and_found_when_it_has_stopped() => Run(lab =>
    {
        var nodes = lab.FoundWithFlags(3);
        lab.SetRefusals(nodes[..2], [nodes[2]], refuses: true);

        StartEmpty(nodes[..2]);

        lab.Sleep(15_000);
        Assert.All(nodes[..2], node => Assert.Empty(node.Files.Names));
        Assert.Contains(
            lab.Warnings, line => line.Contains("m3 takes it for a member") && line.Contains("stop the old members"));
        // Simulated connections have no keep-alive probes, so they would outlast a power loss.
        nodes[2].LosesPower = false;
        nodes[2].Stop();
        lab.PutAll(nodes[..2], "of the second cluster");
    });

    [Fact]
    public void Wiped_founders_wait_while_a_member_refuses_them_and_found_when_it_has_stopped() => Run(lab =>
    {
        var nodes = lab.FoundWithFlags(3);
        lab.SetRefusals([nodes[2]], nodes[..2], refuses: true);
        foreach (var node in nodes[..2])
            Change(node, server => server with { ClusterId = "other" });

        StartEmpty(nodes[..2]);

        lab.Sleep(15_000);
        Assert.All(nodes[..2], node => Assert.Empty(node.Files.Names));
        Assert.Contains(lab.Warnings, line => line.Contains("m3 refuses its questions"));
        nodes[2].Stop();
        lab.Await("the founding", () => nodes[0].Server?.Replica.Raft.Term > Term.Zero);
    });

    [Fact]
    public void Wiped_founders_wait_a_while_for_a_member_that_has_died_as_it_read_its_data() => Run(lab =>
    {
        var nodes = lab.FoundWithFlags(3);
        nodes[2].LosesPower = false;
        nodes[2].Stop();
        nodes[2].Begin(platform =>
        {
            // This listener answers while a member reads its data.
            _ = new BlankServer(nodes[2].Options.Node, platform) { HasSeenCluster = true };
            return Task.CompletedTask;
        });
        StartEmpty(nodes[..2]);
        lab.Sleep(5_000);

        nodes[2].Stop();

        lab.Sleep(1_000);
        Assert.All(nodes[..2], node => Assert.Empty(node.Files.Names));
        Assert.Contains(lab.Warnings, line => line.Contains("the return of m3, which was starting"));
        lab.PutAll(nodes[..2], "of the second cluster");
    });

    [Fact]
    public void A_proxy_that_accepts_and_closes_does_not_prevent_a_founding() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 3).Select(lab.NewMachine)];
        Array.ForEach(nodes, node => GiveFlags(node, nodes));
        nodes[2].Begin(platform =>
        {
            platform.Network.Listen(nodes[2].Address, connection => connection.Dispose());
            return Task.CompletedTask;
        });

        StartEmpty(nodes[..2]);

        lab.PutAll(nodes[..2], "value");
        nodes[2].Serve();
        lab.Await("the late founder's data", () => nodes[2].Server!.StateMachine.KeyCount == Keys);
    });

    [Fact]
    public void A_wiped_founder_hears_a_leader_whose_heartbeats_are_rarer_than_its_own() => Run(lab =>
    {
        var first = lab.FoundWithFlags(1)[0];
        Machine[] later = [lab.NewMachine(2), lab.NewMachine(3)];
        foreach (var node in later)
        {
            lab.Add([first], node, node.Id);
            Change(node, WithLongTimeouts);
            node.Serve();
            lab.Sleep(2_000);
        }

        lab.Ask([first], async clerk => await clerk.TransferLeadershipAsync(2));
        first.LosesPower = false;
        for (var start = 0; start < 3; start++)
        {
            first.Stop();
            first.Directory = "empty";
            lab.Sleep(2_000);

            Assert.Contains("the cluster knows that it has run", first.TryServe()?.Message);
        }
    });

    private static KvServerOptions WithLongTimeouts(KvServerOptions server)
    {
        var raft = server.Replica.Raft with
        {
            HeartbeatInterval = TimeSpan.FromSeconds(10),
            ElectionTimeout = TimeSpan.FromSeconds(50),
        };
        return server with { Replica = server.Replica with { Raft = raft } };
    }

    private static void Change(Machine node, Func<KvServerOptions, KvServerOptions> change)
    {
        var configure = node.Configure;
        node.Configure = options => configure(options with { Server = change(options.Server) });
    }

    private static void StartEmpty(Machine[] nodes)
    {
        foreach (var node in nodes)
        {
            node.LosesPower = false;
            node.Directory = "empty";
            node.Start(0, joins: false, []);
        }
    }
}
