using RaftKv.Client;
using RaftKv.Etcd.Services;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

public sealed class FailureTextTests
{
    [Theory]
    [InlineData(false, "etcdserver: no leader")]
    [InlineData(true, "etcdserver: request timed out")]
    public void A_busy_cluster_is_not_said_to_have_no_leader(bool hasLeader, string text) =>
        Assert.Equal(text, Failures.Of(new ClerkUnavailableException("busy"), hasLeader).Message);
}
