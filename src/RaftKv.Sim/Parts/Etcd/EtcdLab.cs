using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Etcd;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Two calm members with the etcd API. In the end the leader leaves, and the calls of the other must say so.
/// </summary>
internal sealed class EtcdLab(Rig rig)
{
    public const int PageKeys = 5;

    private readonly List<(KvServer Server, EtcdServices Services)> _members = [];

    public LabCluster Cluster { get; } = new(rig, 2);

    public EtcdLimits Limits { get; } = new()
    {
        HasEtcdFlags = rig.OneIn(2),
        CertificatesLogIn = true,
        TokenTtl = TimeSpan.FromSeconds(10),
        MaxRequestBytes = 400,
        MaxRangeMemoryBytes = 1,
        KeysPerTurn = 2,
        WatchesPerTurn = rig.Any(1, 3, 200),
        RevisionsPerTurn = rig.Any(2, 10_000),
        BytesPerTurn = rig.Any(4000, 1 << 20),
    };

    public EtcdServices AnyMember => _members[rig.Below(_members.Count)].Services;

    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    public async Task RunAsync(SeedConfiguration seed)
    {
        Cluster.Configure = options => options with
        {
            KeyValue = new KvOptions
            {
                Memory = new MemoryAccount(1 << 20),
                Limits = new() { MaxScanItems = PageKeys },
                Sizes = new() { ResultBytes = 1600 },
            },
        };
        await Cluster.StartAsync();
        var salts = 0UL;
        var hasher = new QuickHasher(rig.Platform, () => ++salts) { Duration = Rig.Moment / 4 };
        foreach (var server in Cluster.Servers)
        {
            var options = Cluster.OptionsOf(server.Replica.Raft.Id.Value);
            _members.Add((server, new EtcdServices(server, options, rig.Platform, Limits, hasher, options.Address)));
        }

        await rig.SleepAsync(LabCluster.ElectionTimeout);
        await new UserDrill(rig, this, new StoreRules(EtcdSettings.Draw(seed, rig.Choose))).RunAsync();
        await new ExportHashDrill(rig, this, hasher).RunAsync();
        await new InternalKeyDrill(rig, Cluster).RunAsync();
        await new WatchDrill(rig, this).RunAsync();
        await new LeakDrill(rig, this, [.. _members.Select(each => each.Services)]).RunAsync();
        await new RangeDrill(rig, this).RunAsync();
        var (follower, services) = _members.Find(each => each.Server != Cluster.Leader);
        await new LagDrill(rig, this, follower, services).RunAsync();
        var leader = _members.Find(each => each.Server != follower).Services;
        await new MaintenanceDrill(rig, this).RunAsync(leader, services);
        await CheckStatusAsync();
        CheckRoutes();
        new ImageDrill(rig, Cluster.Leader.StateMachine).Run();
        await LoseLeaderAsync();
    }

    /// <summary>Makes a call, which must not wait for any timer.</summary>
    public async Task<Answer> CallAsync(EtcdServices member, IMessage request, Login? login)
    {
        var began = rig.Now;
        var call = new LabCall(member, request, login);
        var failure = await call.End;
        rig.Between($"the time for a {request.Descriptor.Name}", rig.Now - began, TimeSpan.Zero, Rig.Moment);
        return failure is null
            ? new Answer(call.Responses.Single(), null)
            : new EtcdError((int)failure.Status, failure.Message);
    }

    /// <summary>Makes a call as root, which must succeed.</summary>
    public async Task<T> AskAsync<T>(EtcdServices member, IMessage request)
    {
        var answer = await CallAsync(member, request, Login.Root);
        rig.Equal($"the error of a {request.Descriptor.Name}", answer.Error, null);
        return (T)answer.Response!;
    }

    private async Task CheckStatusAsync()
    {
        var (server, member) = _members[rig.Below(_members.Count)];
        var before = await AskAsync<HashKVResponse>(member, new HashKVRequest());
        var lease = await AskAsync<LeaseGrantResponse>(member, new LeaseGrantRequest { TTL = 3600 });
        var put = await AskAsync<PutResponse>(member, new PutRequest { Key = Bytes("leased"), Lease = lease.ID });
        var status = await AskAsync<StatusResponse>(member, new StatusRequest());
        var raft = Cluster.Leader.Replica.Raft;
        var size = Math.Max(4096, server.StateMachine.MemoryBytes + server.StateMachine.CompactableBytes);
        var expected = new StatusResponse
        {
            Header = put.Header,
            Version = status.Version,
            DbSize = size,
            DbSizeInUse = size,
            DbSizeQuota = server.Limits.MaxStoreBytes,
            Leader = member.Identity.Of(raft.Id),
            RaftIndex = (ulong)raft.LastIndex.Value,
            RaftAppliedIndex = (ulong)raft.LastIndex.Value,
            RaftTerm = (ulong)raft.Term.Value,
        };
        rig.Equal("the status", status, expected);

        var past = await AskAsync<HashKVResponse>(AnyMember, new HashKVRequest { Revision = before.Header.Revision });
        var present = await AskAsync<HashResponse>(AnyMember, new HashRequest());
        rig.Equal(
            "a hash of the past",
            (past.Hash, past.HashRevision, past.CompactRevision),
            (before.Hash, before.HashRevision, -1L));
        rig.Equal("the revision of that hash", past.HashRevision, before.Header.Revision);
        rig.Require(present.Hash != past.Hash, "a write does not change the hash");
        var list = await AskAsync<MemberListResponse>(member, new MemberListRequest());
        var urls = list.Members.SelectMany(each => each.ClientURLs);
        rig.Require(urls.SequenceEqual([Cluster.AddressOf(1), Cluster.AddressOf(2)]), "the list lacks a member's URL");
        var anonymous = await CallAsync(member, rig.Any<IMessage>(new StatusRequest(), new MemberListRequest()), null);
        rig.Equal("the error without a login", anonymous.Error, Limits.HasEtcdFlags ? EtcdError.UserEmpty : null);
    }

    /// <summary>No seed calls the JSON gateway. etcd's routes begin with the name of their service.</summary>
    private void CheckRoutes()
    {
        foreach (var method in AnyMember.Methods.Where(each => each.Path != MethodPaths.RangeStream))
        {
            var service = method.Path.Split('/', '.')[2];
            var route = method.JsonPaths[0];
            var isOfService = route.Split('/')[0].Equals(service, StringComparison.OrdinalIgnoreCase);
            rig.Require(isOfService && !route.Any(char.IsUpper), $"etcd has no route {route} for {method.Path}");
        }
    }

    /// <summary>Begins each call that may wait without a limit.</summary>
    private async Task<LabCall[]> WaitAsync(EtcdServices member, WatchRequest watch)
    {
        var name = Bytes("line");
        var lease = await AskAsync<LeaseGrantResponse>(member, new LeaseGrantRequest { TTL = 3600 });
        await AskAsync<LockResponse>(member, new LockRequest { Name = name, Lease = lease.ID });
        LabCall[] calls =
        [
            new(member, watch, Login.Root),
            new(member, new LeaseKeepAliveRequest(), Login.Root),
            new(member, new LockRequest { Name = name }, Login.Root),
            new(member, new CampaignRequest { Name = name }, Login.Root),
            new(member, new LeaderRequest { Name = name }, Login.Root, path: MethodPaths.Observe),
        ];
        await rig.SleepAsync(Rig.Moment);
        return calls;
    }

    private async Task LoseLeaderAsync()
    {
        var leader = Cluster.Leader;
        var member = _members.Find(each => each.Server != leader).Services;
        var watch = new WatchRequest { CreateRequest = new() { Key = Bytes("k") } };
        var strict = new LabCall(member, watch, Login.Root, requiresLeader: true);
        var patient = await WaitAsync(member, watch);
        leader.Dispose();
        var timeout = LabCluster.ElectionTimeout;
        await RequireNoLeaderAsync(strict, timeout * 3, timeout * 4.1);
        var request = rig.Any<IMessage>(new RangeRequest { Key = Bytes("k") }, new PutRequest { Key = Bytes("k") });
        await RequireNoLeaderAsync(new LabCall(member, request, Login.Root, requiresLeader: true), default, default);
        await RequireNoLeaderAsync(
            new LabCall(member, request, Login.Root), Limits.RequestTimeout, Limits.RequestTimeout);
        var status = await AskAsync<StatusResponse>(member, new StatusRequest());
        rig.Says("the status", string.Concat(status.Errors), "no leader");

        member.Stop();
        foreach (var call in patient.Append(new LabCall(member, request, Login.Root)))
            rig.Says("the end of a call that needs no leader", (await call.End)?.Message, "server stopped");
    }

    private async Task RequireNoLeaderAsync(LabCall call, TimeSpan least, TimeSpan most)
    {
        var began = rig.Now;
        await rig.UntilAsync("the end of a call without a leader", () => call.End.IsCompleted, most * 1.01);
        rig.Says("its failure", (await call.End)?.Message, "no leader");
        rig.Between("its wait", rig.Now - began, least, TimeSpan.MaxValue);
    }
}
