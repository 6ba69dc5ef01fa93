using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using static RaftKv.Torture.Loads.LoadStore;

namespace RaftKv.Torture.Loads;

/// <summary>The recipes of the services <c>Cluster</c>, <c>Maintenance</c> and <c>Health</c>.</summary>
/// <remarks>All loads share the members, so each change of the members or of the leader is one that fails.</remarks>
internal static class ClusterRecipes
{
    private const int Calls = 250;
    private const ulong NoMember = 1;

    public static IEnumerable<Recipe> All =>
    [
        Recipe.Many("Cluster/MemberList", Calls, new MemberListRequest { Linearizable = true }),
        Recipe.Many("Cluster/MemberAdd", Calls, async (store, _) =>
            new(new MemberAddRequest { PeerURLs = { (await FirstMemberAsync(store)).PeerURLs } })
            {
                Error = "already exists",
            }),
        Recipe.Many("Cluster/MemberRemove", Calls, new MemberRemoveRequest { ID = NoMember }, error: "not found"),
        Recipe.Many("Cluster/MemberUpdate", Calls, new MemberUpdateRequest { ID = NoMember }, error: "not found"),
        Recipe.Many("Cluster/MemberPromote", Calls, new MemberPromoteRequest { ID = NoMember }, error: "not found"),
        Recipe.Many("Maintenance/Status", Calls, new StatusRequest()),
        Recipe.Many("Maintenance/Alarm", Calls, new AlarmRequest()),
        Recipe.Many("Maintenance/MoveLeader", Calls, new MoveLeaderRequest { TargetID = NoMember }, error: "leader"),
        new("Maintenance/Hash", "store", 3, (store, size) => ReadAllAsync(store, size, new HashRequest())),
        new("Maintenance/HashKV", "store", 3, (store, size) => ReadAllAsync(store, size, new HashKVRequest())),
        new("Maintenance/Defragment", "store", 3, (store, size) => ReadAllAsync(store, size, new DefragmentRequest())),
        new("Maintenance/Snapshot", "store", 3, SaveAsync),
        Recipe.Many("Health/Check", Calls, new HealthCheckRequest()),
    ];

    /// <summary>Creates the recipe of a page, which has no request.</summary>
    public static Recipe ForPage(string path) => Recipe.Many(path, 20, new Google.Protobuf.WellKnownTypes.Empty());

    private static async Task<Member> FirstMemberAsync(LoadStore store) =>
        (await store.CallAsync("Cluster/MemberList", new MemberListRequest(), MemberListResponse.Parser)).Members[0];

    private static async Task<Workload> SaveAsync(LoadStore store, LoadSize size) =>
        await ReadAllAsync(store, size, new SnapshotRequest()) with { AnswerBytes = size.Of(ManyKeys) * SmallBytes };

    private static async Task<Workload> ReadAllAsync(LoadStore store, LoadSize size, IMessage request)
    {
        await store.KeysAsync(size.Of(ManyKeys), SmallBytes);
        return new(request);
    }
}
