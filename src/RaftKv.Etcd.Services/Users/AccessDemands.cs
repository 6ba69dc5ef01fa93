using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Users;

/// <summary>Fails a call of the etcd API if its user lacks a permission.</summary>
internal static class AccessDemands
{
    /// <exception cref="EtcdException">The user lacks the role root.</exception>
    public static void RequireRoot(this Access access)
    {
        if (!access.IsAdministrator)
            throw EtcdException.Denied();
    }

    /// <exception cref="EtcdException">The user may not make the request.</exception>
    public static void Require(this Access access, KvRequest request)
    {
        if (!access.Allows(request))
            throw EtcdException.Denied();
    }
}
