using System.Collections.Frozen;
using Google.Protobuf;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>The gRPC methods of etcd, by the types of their requests.</summary>
internal static class MethodPaths
{
    /// <summary>These two methods share the types of their requests with others.</summary>
    public const string Observe = "/v3electionpb.Election/Observe";
    public const string RangeStream = "/etcdserverpb.KV/RangeStream";

    private static readonly FrozenDictionary<string, string> _paths = new[]
    {
        Service("etcdserverpb.KV", "", "Range Put DeleteRange Txn"),
        Service("etcdserverpb.Watch", "", "Watch"),
        Service("etcdserverpb.Lease", "", "LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases"),
        Service("etcdserverpb.Cluster", "", "MemberAdd MemberRemove MemberUpdate MemberList MemberPromote"),
        Service("etcdserverpb.Maintenance", "", "Alarm Status Defragment Hash HashKV Snapshot MoveLeader"),
        Service("etcdserverpb.Auth", "", "AuthEnable AuthDisable AuthStatus Authenticate"),
        Service(
            "etcdserverpb.Auth", "Auth",
            "UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole RoleAdd RoleGet "
            + "RoleList RoleDelete RoleGrantPermission RoleRevokePermission"),
        Service("v3lockpb.Lock", "", "Lock Unlock"),
        Service("v3electionpb.Election", "", "Campaign Proclaim Leader Resign"),
        [("CompactionRequest", "/etcdserverpb.KV/Compact")],
    }.SelectMany(service => service).ToFrozenDictionary(method => method.Type, method => method.Path);

    public static string Of(IMessage request) => _paths[request.GetType().Name];

    public static bool IsStream(string path) =>
        path is Observe or "/etcdserverpb.Watch/Watch" or "/etcdserverpb.Lease/LeaseKeepAlive";

    private static IEnumerable<(string Type, string Path)> Service(string name, string prefix, string methods) =>
        methods.Split(' ').Select(method => ($"{prefix}{method}Request", $"/{name}/{method}"));
}
