using RaftKv.Client;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Etcd;

public sealed class FailureTextTests
{
    [Theory]
    [InlineData(false, "etcdserver: no leader")]
    [InlineData(true, "etcdserver: request timed out")]
    public void A_busy_cluster_is_not_said_to_have_no_leader(bool hasLeader, string text) =>
        Assert.Equal(text, Failures.Of(new ClerkUnavailableException("busy"), hasLeader).Message);

    [Theory]
    [InlineData(KvReason.KeyTooLong, "etcdserver: request is too large")]
    [InlineData(KvReason.CommandTooLarge, "etcdserver: request is too large")]
    [InlineData(KvReason.NestedTooDeep, "etcdserver: too many operations in txn request")]
    [InlineData(KvReason.InvalidLeaseId, "etcdserver: requested lease not found")]
    [InlineData(KvReason.LearnerSilent, "etcdserver: can only promote a learner member which is in sync with leader")]
    public void The_reason_chooses_the_error_whatever_the_wording_is(KvReason reason, string text)
    {
        var refused = new KvRejectedException("in other words") { Refusal = new KvRefusal(reason) };

        Assert.Equal(text, Failures.Of(refused, hasLeader: true).Message);
    }

    [Fact]
    public void A_key_in_a_message_does_not_choose_the_error()
    {
        var refused = new KvRejectedException("the key is reserved (Put of '1 bytes; the limit is' was rejected).");

        Assert.Equal($"etcdserver: {refused.Message}", Failures.Of(refused, hasLeader: true).Message);
    }
}
