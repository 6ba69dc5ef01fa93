using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>An operation is permitted only if a rule says so.</summary>
public sealed class UnknownOperationTests
{
    private static readonly Access _withoutRoles = new(new UserStore(), new User { Name = "eve" });

    [Theory]
    [InlineData(KvOperation.BeginHistory)]
    [InlineData(KvOperation.ExpireLeases)]
    [InlineData((KvOperation)200)]
    public void An_operation_without_a_rule_is_denied(KvOperation operation)
    {
        var request = new KvRequest(operation, "payroll");
        foreach (var each in (KvRequest[])[request, KvRequest.Transact(new KvTransaction([], [request], []))])
            Assert.Throws<EtcdException>(() => ClerkAccess.Check(_withoutRoles, each, _ => []));
    }

    [Fact]
    public void Only_root_compacts_as_through_the_etcd_API()
    {
        ClerkAccess.Check(new Access(new UserStore(), new User { Roles = { "root" } }), KvRequest.Compact(2), _ => []);
        Assert.Throws<EtcdException>(() => ClerkAccess.Check(_withoutRoles, KvRequest.Compact(2), _ => []));
    }

    [Fact]
    public void A_Put_on_a_lease_needs_the_permission_for_its_other_keys()
    {
        var own = new Permission { PermType = Permission.Types.Type.Write, Key = EtcdNode.Bytes("own") };
        var access = new Access(
            new UserStore { Roles = { new Role { Name = "writer", Permissions = { own } } } },
            new User { Roles = { "writer" } });
        var put = KvRequest.Put("own", default) with { Lease = 1 };
        ClerkAccess.Check(access, put, _ => ["own"]);
        Assert.Throws<EtcdException>(() => ClerkAccess.Check(access, put, _ => ["payroll"]));
    }

    [Theory]
    [InlineData(KvOperation.OpenSession)]
    [InlineData(KvOperation.GrantLease)]
    [InlineData(KvOperation.ReadLeases)]
    public void An_operation_without_keys_needs_no_role(KvOperation operation) => Assert.Null(
        Record.Exception(() => ClerkAccess.Check(_withoutRoles, new KvRequest(operation, KvKey.Empty), _ => [])));
}
