using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>An operation is permitted only if a rule says so.</summary>
public sealed class UnknownOperationTests
{
    private static readonly Access _withoutRoles = new(new User { Name = "eve" }, roles: []);

    [Theory]
    [InlineData(KvOperation.BeginHistory)]
    [InlineData(KvOperation.ExpireLeases)]
    [InlineData((KvOperation)200)]
    public void An_operation_without_a_rule_is_denied(KvOperation operation)
    {
        var request = new KvRequest(operation, "payroll");
        foreach (var each in (KvRequest[])[request, KvRequest.Transact(new KvTransaction([], [request], []))])
            Assert.Throws<EtcdException>(() => _withoutRoles.Require(each));
    }

    [Theory]
    [InlineData(KvOperation.OpenSession)]
    [InlineData(KvOperation.GrantLease)]
    [InlineData(KvOperation.ReadLeases)]
    public void An_operation_without_keys_needs_no_role(KvOperation operation) => Assert.Null(
        Record.Exception(() => _withoutRoles.Require(new KvRequest(operation, KvKey.Empty))));
}
