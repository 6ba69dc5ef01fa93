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
    private ulong _salts;

    public LabCluster Cluster { get; } = new(rig, 2);

    public EtcdLimits Limits { get; } = new()
    {
        HasEtcdFlags = rig.OneIn(2),
        CertificatesLogIn = true,
        TokenTtl = TimeSpan.FromSeconds(10),
        MaxRequestBytes = 400,
        MaxRangeMemoryBytes = 1,
        KeysPerTurn = 2,
        WatchesPerTurn = rig.Any(1, 200),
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
        foreach (var server in Cluster.Servers)
        {
            var hasher = new QuickHasher(rig.Platform, () => ++_salts) { Duration = Rig.Moment / 4 };
            var options = Cluster.OptionsOf(server.Replica.Raft.Id.Value);
            _members.Add((server, new EtcdServices(server, options, rig.Platform, Limits, hasher, options.Address)));
        }

        await rig.SleepAsync(LabCluster.ElectionTimeout);
        await new UserDrill(rig, this, new StoreRules(EtcdSettings.Draw(seed, rig.World.Choose))).RunAsync();
        await new InternalKeyDrill(rig, Cluster).RunAsync();
        await new WatchDrill(rig, this).RunAsync();
        await new RangeDrill(rig, this).RunAsync();
        var (follower, services) = _members.Find(each => each.Server != Cluster.Leader);
        await new LagDrill(rig, this, follower, services).RunAsync();
        var leader = _members.Find(each => each.Server != follower).Services;
        await new MaintenanceDrill(rig, this).RunAsync(leader, services);
        await CheckStatusAsync();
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
        rig.Require(present.Hash != past.Hash, "a write does not change the hash");
        var list = await AskAsync<MemberListResponse>(member, new MemberListRequest());
        var urls = list.Members.SelectMany(each => each.ClientURLs);
        rig.Require(urls.SequenceEqual([Cluster.AddressOf(1), Cluster.AddressOf(2)]), "the list lacks a member's URL");
        var anonymous = await CallAsync(member, rig.Any<IMessage>(new StatusRequest(), new MemberListRequest()), null);
        rig.Equal("the error without a login", anonymous.Error, Limits.HasEtcdFlags ? EtcdError.UserEmpty : null);
    }

    private async Task LoseLeaderAsync()
    {
        var leader = Cluster.Leader;
        var (server, member) = _members.Find(each => each.Server != leader);
        var watch = new WatchRequest { CreateRequest = new() { Key = Bytes("k") } };
        var strict = new LabCall(member, watch, Login.Root, requiresLeader: true);
        LabCall[] patient =
        [
            new(member, watch, Login.Root),
            new(
                member,
                new LeaderRequest { Name = Bytes("k") },
                Login.Root,
                path: rig.OneIn(4) ? MethodPaths.Observe : null),
        ];
        await rig.SleepAsync(Rig.Moment);
        patient = Array.FindAll(patient, call => !call.End.IsCompleted);
        leader.Dispose();
        var timeout = LabCluster.ElectionTimeout;
        await rig.UntilAsync("the loss of the leader", () => !server.Replica.Raft.ExpectsLeader, timeout * 3);
        await RequireNoLeaderAsync(strict, timeout * 1.8, timeout * 3);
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
