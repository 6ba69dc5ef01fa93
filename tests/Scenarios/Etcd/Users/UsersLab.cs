using System.Text;
using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>A simulated node with both formats, whose clients have certificates. Authentication is on.</summary>
internal sealed class UsersLab
{
    public const string RootPassword = "secret";

    private readonly CertifiedNetwork _network;
    private readonly LabCluster _cluster;
    private int _format = RecordedFormat.Newest;

    private UsersLab(Rig rig, FakeLogger log, TimeSpan tokenTtl, bool hasFixedLife)
    {
        Rig = rig;
        Log = log;
        _network = new CertifiedNetwork(Platform.Network);
        _cluster = new LabCluster(rig, 1)
        {
            Etcd = new EtcdLimits { CertificatesLogIn = true, TokenTtl = tokenTtl, TokensHaveFixedLife = hasFixedLife },
            Adapt = platform => platform with { Network = _network, Logging = log },
            Configure = Configure,
        };
    }

    public Rig Rig { get; }

    public NodePlatform Platform => Rig.Platform;

    public FakeLogger Log { get; }

    /// <summary>The limit of the log after the next restart; null: the default.</summary>
    public long? MaxUncommittedBytes { get; set; }

    public KvServer Server => _cluster.Leader;

    public EtcdServices Etcd => _cluster.EtcdOf(Server);

    public static void Run(Func<UsersLab, Task> test, TimeSpan? tokenTtl = null, bool hasFixedLife = false) =>
        Run(RecordedFormat.Newest, test, tokenTtl, hasFixedLife);

    /// <summary>Runs a test whose node records a format until its restart.</summary>
    public static void Run(int format, Func<UsersLab, Task> test, TimeSpan? tokenTtl = null, bool hasFixedLife = false)
    {
        using var log = new FakeLogger();
        Rig.Run(async rig =>
        {
            var lab = new UsersLab(rig, log, tokenTtl ?? EtcdLimits.Default.TokenTtl, hasFixedLife)
            {
                _format = format,
            };
            await lab.StartAsync();
            await test(lab);
        });
    }

    public static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.UTF8);

    public static Permission Owns(string key, string end = "") =>
        new() { PermType = Permission.Types.Type.Readwrite, Key = Bytes(key), RangeEnd = Bytes(end) };

    /// <summary>Restarts the node in the newest release.</summary>
    public async Task RestartFromSnapshotAsync()
    {
        await Task.Delay(Rig.Moment, Platform.Time);
        Server.Replica.Snapshots.TakeNow();
        await Task.Delay(Rig.Moment, Platform.Time);
        await _cluster.StopAsync(1);
        _format = RecordedFormat.Newest;
        await _cluster.StartAsync();
        await Task.Delay(TimeSpan.FromSeconds(1), Platform.Time);
    }

    /// <summary>Like <see cref="ConnectAsync"/>, for a client that makes its commands itself.</summary>
    public async Task<RpcChannel> DialAsync(string? user)
    {
        _network.NextClient = user;
        var channel = new RpcChannel(Platform, Server.Node.AsClient, _cluster.AddressOf(1), NodeId.None, new());
        await channel.CallAsync(new RaftKv.Consensus.StatusRequest(), Rig.Moment, default);
        return channel;
    }

    /// <summary>Connects a Clerk with the certificate of a user; with that of a member if there is no name.</summary>
    public async Task<Clerk> ConnectAsync(string? user)
    {
        _network.NextClient = user;
        var clerk = _cluster.NewClerk();
        await clerk.GetMembersAsync();
        return clerk;
    }

    /// <summary>Begins a call of the etcd API.</summary>
    public LabCall Begin(IMessage request, string? certificate = null, string? token = null) => new(
        _cluster.EtcdOf(Server), request, (certificate ?? token) is null ? null : new(certificate ?? "", Token: token));

    public async Task<T> AsRootAsync<T>(IMessage request) => (T)await AsRootAsync(request);

    public async Task<IMessage> AsRootAsync(IMessage request)
    {
        var call = Begin(request, "root");
        Assert.Null(await call.End);
        return call.Responses[0];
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
        var call = Begin(request);
        await call.End;
        return (call.Responses.FirstOrDefault() as AuthenticateResponse)?.Token;
    }

    private KvServerOptions Configure(KvServerOptions options)
    {
        var replica = options.Replica;
        if (MaxUncommittedBytes is { } bytes)
            replica = replica with { Raft = replica.Raft with { MaxUncommittedBytes = bytes } };
        return LabCluster.WithTimeout(options with { NewestFormat = _format, Replica = replica }, Rig.Ms(300));
    }

    private async Task StartAsync()
    {
        await _cluster.StartAsync();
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

        public bool IsVerified => true;

        public string? PeerName => user;

        public void Start(IConnectionHandler handler) => connection.Start(handler);

        public bool Send(ReadOnlySpan<byte> frames) => connection.Send(frames);

        public void Dispose() => connection.Dispose();
    }
}
