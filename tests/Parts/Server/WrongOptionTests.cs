using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Server;

/// <summary>Mistakes in options that are not a single number beyond its range.</summary>
public sealed class WrongOptionTests
{
    private static readonly ReplicaOptions _replica = new() { Raft = new RaftOptions { Id = new NodeId(1) } };
    private static readonly KvServerOptions _server = new() { ClusterId = "c", Address = "n1", Replica = _replica };

    [Fact]
    public void A_server_needs_names_and_its_own_address_among_the_founders()
    {
        var elsewhere = FirstStart.Founds(new([new Member(new NodeId(1), "n2", MemberRole.Voter)]));

        AssertRefused((_server with { ClusterId = " " }).Validate);
        AssertRefused((_server with { Address = " " }).Validate);
        AssertRefused((_server with { Replica = new() { Raft = new() { Id = NodeId.None } } }).Validate);
        AssertRefused((_server with { Replica = _replica with { FirstStart = elsewhere } }).Validate);
    }

    [Fact]
    public void A_message_must_hold_a_batch_a_page_and_a_piece_of_a_snapshot()
    {
        var pieceBytes = _server.Storage.SnapshotChunkBytes;
        var largePages = new KvLimits { MaxScanBytes = _server.Rpc.MaxBodyBytes };

        AssertRefused((_server with { Rpc = new() { MaxBodyBytes = 2 << 20 } }).Validate);
        AssertRefused((_server with { KeyValue = new() { Limits = largePages } }).Validate);
        AssertRefused((_server.Node with { Rpc = new() { MaxBodyBytes = pieceBytes } }).Validate);
    }

    [Fact]
    public void Shards_need_a_number_a_valid_store_and_a_small_id()
    {
        var host = new ShardHostOptions { Shards = 1, Replica = _replica };

        AssertRefused((host with { Shards = 0 }).Validate);
        AssertRefused((host with { KeyValue = new() { Store = (KvStoreKind)99 } }).Validate);
        AssertRefused((_server.Node with { NodesReturn = true, Id = new NodeId(ReplicaId.Limit) }).Validate);
    }

    private static void AssertRefused(Action validate) => Assert.ThrowsAny<ArgumentException>(validate);
}
