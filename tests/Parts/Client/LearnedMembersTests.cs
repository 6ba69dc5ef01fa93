using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

/// <summary>A Clerk with the endpoints a, b and c follows a cluster that has moved to other servers.</summary>
public sealed class LearnedMembersTests : IDisposable
{
    private readonly ClerkWorld _world = new();

    public void Dispose() => _world.Dispose();

    /// <summary>Seed 20163027: a former leader had a configuration that was never committed.</summary>
    [Theory]
    [InlineData(26, null)]
    [InlineData(27, null)]
    [InlineData(27, "c")]
    public void An_uncommitted_configuration_does_not_hide_the_real_members(long index, string? formerLeader)
    {
        _world.Answer = attempt => attempt.Address switch
        {
            "a" => Referral(formerLeader, index, "a", "b", "c"),
            "x" => Reply(KvStatus.Ok),
            _ => Referral(null, 26, "x"),
        };

        _world.Within(1_000, _world.Clerk().PutAsync("k", "v"));

        Assert.Equal("x", _world.Attempts[^1].Address);
    }

    [Fact]
    public void A_server_without_a_leader_does_not_make_the_clerk_forget_a_member()
    {
        _world.Answer = attempt => attempt switch
        {
            { Number: 0 } => Referral(null, 26, "x"),
            { Address: "b" } => Referral(null, 27, "a", "b", "c"),
            { Address: "x", AtMs: >= 500 } => Reply(KvStatus.Ok),
            _ => Failed(RpcOutcome.NotSent),
        };

        _world.Within(5_000, _world.Clerk().PutAsync("k", "v"));

        Assert.Equal("x", _world.Attempts[^1].Address);
    }

    [Fact]
    public void A_server_with_a_leader_makes_the_clerk_forget_removed_members()
    {
        _world.Answer = attempt => attempt.Number switch
        {
            0 => Referral(null, 26, "x", "y"),
            1 => Referral("y", 27, "y", "z"),
            _ => Failed(RpcOutcome.NotSent),
        };

        Assert.Throws<ClerkUnavailableException>(() => _world.Within(31_000, _world.Clerk().GetAsync("k")));

        Assert.Equal(["a", "b", "c", "y", "z"], _world.Addresses.Skip(2).Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_clerk_remembers_the_last_64_members()
    {
        var known = new KnownServers(["a"]);

        for (var member = 0; member < 100; member++)
            known.Learn(new KvMembers(1, [$"m{member}"]), hasLeader: false);

        Assert.Equal([.. Enumerable.Range(36, 64).Select(member => $"m{member}"), "a"], known.Addresses);
    }

    private static RpcResult Referral(string? leader, long index, params string[] members) =>
        RpcResult.Replied(new KvReply(KvStatus.NotLeader, null, leader, new KvMembers(index, members)));
}
