using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Extensions;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The setting <c>Permissions</c> of a class's server.</summary>
public sealed class ClassPermissionTests
{
    private const string Lists = """{ "Query": ["board", "shop"], "command": "shop", "Administer": ["root"] }""";
    private const string ForAll = "OpenSession KeepAlive CloseSession Query status members";

    private static readonly ReplicatedClass _code = ReplicatedClass.ForServer(typeof(Stock));
    private static readonly KvScan _range = KvScan.Of("k");

    private static readonly Dictionary<string, AdministrationRequest> _administration = new()
    {
        ["status"] = new StatusRequest(),
        ["members"] = new MembershipRequest([], WhenSettled: false),
        ["change"] = new MembershipRequest([new(MemberChangeKind.Remove, new NodeId(3))], WhenSettled: false),
        ["backup"] = new SnapshotRequest(default, Offset: 0, IsBackup: true),
        ["chunk"] = new SnapshotRequest(new SnapshotId(new LogIndex(1), Term.Zero), Offset: 0),
        ["transfer"] = new TransferRequest(NodeId.None),
    };

    [Theory]
    [InlineData("stranger", "")]
    [InlineData("Board", "")]
    [InlineData("board", ForAll)]
    [InlineData("shop", $"{ForAll} Call")]
    public void No_kind_of_request_passes_by(string name, string permitted) => Run(name, async (rig, cluster) =>
    {
        var anyKind = typeof(AdministrationRequest);
        var kinds = anyKind.Assembly.GetTypes().Where(type => type.IsSubclassOf(anyKind));
        Assert.Empty(kinds.Except(_administration.Values.Select(request => request.GetType())));
        List<string> passed = [];
        foreach (var server in (KvServer[])[cluster.Follower, cluster.Leader])
        {
            passed.Clear();
            using var channel = new RpcChannel(
                rig.Platform, server.Node.AsClient, server.Node.Options.Address, NodeId.None, new());
            foreach (var operation in Enum.GetValues<KvOperation>())
            {
                var command = LabCluster.Command(RequestOf(operation)) with { ClientId = new ClientId(7) };
                await SendAsync($"{operation}", () => channel.CallAsync(command, Rig.Moment, default));
            }

            foreach (var (kind, request) in _administration)
                await SendAsync(kind, () => channel.CallAsync(request, Rig.Moment, default));
            Assert.Equivalent(permitted.Split(' ', StringSplitOptions.RemoveEmptyEntries), passed, strict: true);
        }

        async Task SendAsync(string kind, Func<Task<RpcResult>> call)
        {
            var lastIndex = cluster.Leader.Replica.Raft.LastIndex;
            rig.Lines.Clear();
            var reply = (await call()).Reply!;
            var isAudited = Logged(rig, $"{name} at ") == 1;
            // Only a leader makes these, so no server reads them from the network.
            var isUnreadable = kind is nameof(KvOperation.BeginHistory) or nameof(KvOperation.ExpireLeases);
            if (reply.Status == KvStatus.Rejected && (isAudited || isUnreadable))
                Assert.Equal(lastIndex, cluster.Leader.Replica.Raft.LastIndex);
            else
                passed.Add(kind);
        }
    });

    [Fact]
    public void Only_an_administrator_may_trust_a_server() => Run("shop", async (_, cluster) =>
    {
        var refusal = await Assert.ThrowsAsync<KvRejectedException>(
            async () => await cluster.NewClerk().ExecuteAsync(TrustRequest.For(new NodeId(1))));
        Assert.StartsWith(ClassPermissions.Denied, refusal.Message, StringComparison.Ordinal);
    });

    [Theory]
    [InlineData("board", "'board' may only run queries", "Call 'Add'")]
    [InlineData("stranger", "'stranger' is not in this server's Permissions", "OpenSession")]
    public void A_refusal_names_the_caller_and_the_method(string name, string reason, string audited) =>
        Run(name, async (rig, cluster) =>
        {
            var stock = new ReplicatedClient<Stock>(cluster.NewClerk());
            var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => stock.CallAsync(s => s.Add()));
            Assert.StartsWith($"Stock.Add: permission denied: {reason}", refusal.Message, StringComparison.Ordinal);
            Assert.Equal(1, Logged(rig, $"{audited}: Rejected permission denied: {reason}"));
        });

    [Fact]
    public void A_command_cannot_be_sent_as_a_query() => Run("board", async (_, cluster) =>
    {
        var clerk = cluster.NewClerk();
        await Assert.ThrowsAsync<KvRejectedException>(
            async () => await clerk.ExecuteAsync(new KvRequest(KvOperation.Query, "Add")));
        Assert.Equal(0, await new ReplicatedClient<Stock>(clerk).CallAsync(s => s.Count()));
    });

    [Fact]
    public void An_administrator_may_call_back_up_and_transfer() => Run("root", async (_, cluster) =>
    {
        var clerk = cluster.NewClerk();
        var follower = cluster.Follower;
        Assert.Equal(1, await new ReplicatedClient<Stock>(clerk).CallAsync(s => s.Add()));
        await using var backup = clerk.ReadSnapshotAsync(cluster.AddressOf(1)).GetAsyncEnumerator();
        Assert.True(await backup.MoveNextAsync());
        await clerk.TransferLeadershipAsync(follower.Replica.Raft.Id.Value);
        Assert.Same(follower, cluster.Leader);
    });

    [Theory]
    [InlineData("{}")]
    [InlineData("""{ "Query": [] }""")]
    public void An_empty_setting_admits_no_client(string json) =>
        Assert.False(Read(json).Permits("board", RequestOf(KvOperation.Query)));

    [Theory]
    [InlineData(Lists, "", "ClientCaFile")]
    [InlineData("""{ "Admin": ["root"] }""", "ca", "Permissions:Admin is unknown")]
    [InlineData("""["root"]""", "ca", "Permissions:0 is unknown")]
    [InlineData("true", "ca", "must have the lists")]
    [InlineData("""{ "Query": [{ "Name": "board" }] }""", "ca", "Permissions:Query:0 must be the common name")]
    public void A_wrong_setting_is_named(string json, string clientCa, string reason) => Assert.Contains(
        reason, Assert.Throws<OptionsValidationException>(() => Read(json, clientCa)).Message,
        StringComparison.Ordinal);

    private static KvRequest RequestOf(KvOperation operation) => operation switch
    {
        KvOperation.Call => new(operation, "Add"),
        KvOperation.Query => new(operation, "Count"),
        KvOperation.Get or KvOperation.Put or KvOperation.Append or KvOperation.Delete or KvOperation.CompareAndSwap =>
            new(operation, "k"),
        KvOperation.Scan or KvOperation.DeleteRange or KvOperation.Watch => new(operation, "") { Range = _range },
        KvOperation.Transaction => KvRequest.Transact(new KvTransaction([], [KvRequest.Get("k")], [])),
        _ => new(operation, ""),
    };

    private static int Logged(Rig rig, string text) =>
        rig.Lines.Count(line => $"{line}".Contains(text, StringComparison.Ordinal));

    private static ClassPermissions Read(string permissions, string clientCa = "ca")
    {
        using var json = new MemoryStream(Encoding.UTF8.GetBytes($$"""
            {
              "Id": 1, "Members": { "1": "127.0.0.1:1" }, "DataDirectory": "data",
              "CaFile": "nodes", "CertFile": "node", "KeyFile": "key",
              "ClientCaFile": "{{clientCa}}", "Permissions": {{permissions}}
            }
            """));
        var section = new ConfigurationBuilder().AddJsonStream(json).Build();
        using var services = new ServiceCollection().BuildServiceProvider();
        var content = new ServerContent(HasStore: true, _code);
        return ServerSetup.Read(new ServerSection(section), content, services).Server.Permissions!;
    }

    /// <summary>Runs a test whose clients have a certificate with a name. No list has the servers.</summary>
    private static void Run(string name, Func<Rig, LabCluster, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            HasOwnHosts = true,
            Adapt = platform => platform with { Network = new NamedPeers(platform.Network, IsServer, NameOf) },
            Configure = options => options with { KeyValue = new() { Class = _code }, Permissions = Read(Lists) },
        };
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout * 5);
        await test(rig, cluster);

        bool IsServer(string host) => host != rig.Host.Name;

        string NameOf(string host) => IsServer(host) ? "node" : name;
    });

    [ClassVersion(1)]
    private sealed class Stock
    {
        private int _count;

        public int Add() => ++_count;

        [Query]
        public int Count() => _count;
    }
}
