using System.Text;
using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Platform;
using RaftKv.Scenarios.Releases;
using RaftKv.Scenarios.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A simulated node with both protocols, whose clients have certificates. Authentication is on.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage(
    "Design", "CA1001", Justification = "It holds only simulated things, which end with their world.")]
internal sealed class UsersLab
{
    public const string RootPassword = "secret";
    private const string Address = "node:1";

    private readonly CertifiedNetwork _network;
    private EtcdServices _services = null!;

    private UsersLab(NodePlatform platform, FakeLogger log)
    {
        Platform = platform;
        Log = log;
        _network = new CertifiedNetwork(platform.Network);
    }

    public NodePlatform Platform { get; }

    public FakeLogger Log { get; }

    public KvServer Server { get; private set; } = null!;

    public static void Run(Func<UsersLab, Task> test, TimeSpan? tokenTtl = null)
    {
        using var log = new FakeLogger();
        new SimWorld(1).RunOn("node", async platform =>
        {
            var lab = new UsersLab(platform, log);
            await lab.StartAsync(tokenTtl ?? EtcdLimits.Default.TokenTtl);
            await test(lab);
        });
    }

    public static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.UTF8);

    /// <summary>Connects a Clerk with the certificate of a user; with that of a member if there is no name.</summary>
    public async Task<Clerk> ConnectAsync(string? user)
    {
        _network.NextClient = user;
        var clerk = new Clerk(Platform, new ClerkOptions { ClusterId = "raftkv", Endpoints = [Address] });
        await clerk.GetMembersAsync();
        return clerk;
    }

    /// <summary>Begins a call of the etcd API.</summary>
    public Task<EtcdException?> RunAsync(IMessage request, Call call) =>
        _services.RunAsync(MethodPaths.Of(request), call);

    public async Task<T> AsRootAsync<T>(IMessage request) => (T)await AsRootAsync(request);

    public async Task<IMessage> AsRootAsync(IMessage request)
    {
        var call = new OneRequest(request, "root");
        Assert.Null(await RunAsync(request, call));
        return call.Response!;
    }

    /// <summary>Adds a user with a role of the same name.</summary>
    public async Task AddUserAsync(string name, params Permission[] permissions)
    {
        await AsRootAsync(new AuthUserAddRequest { Name = name, Options = new() { NoPassword = true } });
        await AsRootAsync(new AuthRoleAddRequest { Name = name });
        await AsRootAsync(new AuthUserGrantRoleRequest { User = name, Role = name });
        foreach (var permission in permissions)
            await AsRootAsync(new AuthRoleGrantPermissionRequest { Name = name, Perm = permission });
    }

    /// <returns>The token; null if the password is refused.</returns>
    public async Task<string?> LogInAsync(string name, string password)
    {
        var request = new AuthenticateRequest { Name = name, Password = password };
        var call = new OneRequest(request);
        await RunAsync(request, call);
        return (call.Response as AuthenticateResponse)?.Token;
    }

    private async Task StartAsync(TimeSpan tokenTtl)
    {
        var self = new RaftKv.Consensus.Member(new NodeId(1), Address, MemberRole.Voter);
        var options = new KvServerOptions
        {
            ClusterId = "raftkv",
            Address = Address,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions { Id = self.Id },
                FirstStart = FirstStart.Founds(new Configuration([self])),
            },
        };
        var platform = Platform with { Network = _network, Logging = Log };
        Server = await KvServer.StartAsync(options, platform);
        var hasher = new QuickHasher(platform, platform.Entropy.NextUInt64);
        var limits = new EtcdLimits { CertificatesLogIn = true, TokenTtl = tokenTtl };
        _services = new EtcdServices(Server, options, platform, limits, hasher);
        await Task.Delay(TimeSpan.FromSeconds(3), Platform.Time);
        await AsRootAsync(new AuthUserAddRequest { Name = "root", Password = RootPassword });
        await AsRootAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await AsRootAsync(new AuthEnableRequest());
    }

    private sealed class CertifiedNetwork(INetwork network) : INetwork
    {
        public string? NextClient { get; set; }

        public IDisposable Listen(string address, Action<IConnection> accept) =>
            network.Listen(address, connection => accept(new Certified(connection, NextClient)));

        public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
            network.ConnectAsync(address, cancellationToken);
    }

    private sealed class Certified(IConnection connection, string? user) : IConnection
    {
        public string RemoteAddress => connection.RemoteAddress;

        public bool MayBeServer => user is null;

        public string? PeerName => user;

        public void Start(IConnectionHandler handler) => connection.Start(handler);

        public bool Send(ReadOnlySpan<byte> frames) => connection.Send(frames);

        public void Dispose() => connection.Dispose();
    }
}
