using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

public sealed class PeerLinksTests : IDisposable
{
    private readonly RpcWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_lost_connection_attempt_costs_at_most_one_election_time_out()
    {
        var raft = new RaftOptions { Id = new(2) };
        var members = new Configuration([new(new(1), "one", MemberRole.Voter)]);
        using var links = Links();
        links.LimitConnectTimeout(raft.ElectionTimeout);
        _world.Network.Held = new();
        links.Send(GroupId.First, RpcWorld.Vote(), members);
        _world.Time.Advance(raft.ElectionTimeout);

        _world.Network.Held = null;
        _world.Time.Advance(_world.Options.MinBackoff);
        links.Send(GroupId.First, RpcWorld.Vote(), members);
        _world.Network.Deliver();

        Assert.Equal(2, _world.Network.Dials);
        Assert.Single(_world.Messages);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_protocol_of_a_peer_is_unknown_until_its_welcome(bool isOlder)
    {
        var protocol = isOlder ? ProtocolVersions.Supported.Oldest : ProtocolVersions.Supported.Newest;
        var self = new RpcIdentity("c", new(2)) { Versions = new(1, protocol) };
        using var links = new PeerLinks(_world.Platform, self, _world.Options, () => 0, id => id);
        links.Send(GroupId.First, RpcWorld.Vote(), new Configuration([new(new(1), "one", MemberRole.Voter)]));
        Assert.Equal(0, links.VersionOf(new(1)));

        _world.Network.Deliver();

        Assert.Equal(protocol, links.VersionOf(new(1)));
    }

    [Theory]
    [InlineData("nowhere one")]
    [InlineData("one nowhere one")]
    public void A_member_that_has_moved_is_judged_by_its_present_address(string addresses)
    {
        using var links = Links();
        foreach (var address in addresses.Split(' '))
        {
            links.Send(GroupId.First, RpcWorld.Vote(), new Configuration([new(new(1), address, MemberRole.Voter)]));
            _world.Network.Deliver();
        }

        Assert.Null(links.WhyUnreachable(new(1)));
        Assert.Equal(ProtocolVersions.Supported.Newest, links.VersionOf(new(1)));
    }

    [Fact]
    public void Unknown_servers_cannot_displace_the_link_of_a_member()
    {
        var members = new Configuration([new(new(1), "one", MemberRole.Voter)]);
        using var links = Links();
        links.Send(GroupId.First, RpcWorld.Vote(), members);
        _world.Network.Deliver();
        for (var stranger = 3; stranger < 300; stranger++)
        {
            links.LearnAddress(new(stranger), "nowhere");
            links.Send(GroupId.First, RpcWorld.Vote(to: stranger), members);
        }

        links.Send(GroupId.First, RpcWorld.Vote(), members);
        _world.Network.Deliver();
        Assert.Equal(2, _world.Messages.Count);
        Assert.Single(_world.Network.Dialled);
    }

    [Fact]
    public void Groups_with_different_addresses_of_a_peer_keep_its_connection()
    {
        using var links = Links();
        var here = new Configuration([new(new(1), "one", MemberRole.Voter)]);
        var before = new Configuration([new(new(1), "nowhere", MemberRole.Voter)]);
        for (var message = 0; message < 5; message++)
        {
            links.Send(new GroupId(1), RpcWorld.Vote(), here);
            links.Send(new GroupId(2), RpcWorld.Vote(), before);
            _world.Network.Deliver();
        }

        Assert.Equal(5, _world.Messages.Count);
        Assert.Single(_world.Network.Dialled);
    }

    private PeerLinks Links() =>
        new(
            _world.Platform, new RpcIdentity("c", new(2), "two"), _world.Options, static () => 0,
            static replica => replica);
}
