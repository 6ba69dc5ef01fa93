using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Scenarios.Labs;

/// <summary>A server that replicates a <see cref="Ledger"/>.</summary>
internal sealed record LedgerServer(Replica<long> Replica, Ledger Ledger)
{
    public static async Task<LedgerServer> StartAsync(
        ReplicaOptions options, StorageOptions storage, IReadOnlyList<Member> members, NodePlatform platform,
        Func<Ledger, ReplicaObserver> observe)
    {
        var id = options.Raft.Id;
        var address = members.First(member => member.Id == id).Address;
        var node = new RaftNode(
            new RaftNodeOptions { ClusterId = "ledger", Id = id, Address = address, Storage = storage }, platform);
        var ledger = new Ledger();
        return new LedgerServer(
            await node.StartGroupAsync(GroupId.First, options, ledger, observe(ledger)), ledger);
    }
}
