using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Looks at the watches that wait in the servers. Under faults, a client cannot tell a server that has forgotten its
/// watch from a slow network.
/// </summary>
internal sealed class WaitingRequests(SimWorld world)
{
    public const string InTime = "a watch gets its event in time";

    private readonly Dictionary<WaitingWatches.Waiting, TimeSpan> _withoutLeaderSince = [];

    /// <summary>Call this several times in each election time-out, for every server whose host runs.</summary>
    public void Check(KvServer server, SimNode host, StoreOracle oracle)
    {
        if (server.Watches.Count == 0 || server.Replica.IsStopped
            || ((IAppliesInSlices<KvResult>)server.StateMachine).IsApplying)
            return;
        foreach (var waiting in server.Watches.All)
        {
            var (missed, _) = oracle.Changes(waiting.Range, waiting.Revision, server.StateMachine.Revision)
                .FirstOrDefault();
            if (missed is not null)
                Fail(waiting, $"although it has applied {CallText.Of(missed)}");
            if (server.Replica.Raft.Leader != NodeId.None || host.IsPaused || !waiting.NeedsLeader)
                _withoutLeaderSince.Remove(waiting);
            else if (!_withoutLeaderSince.TryAdd(waiting, world.Now)
                && world.Now - _withoutLeaderSince[waiting] > server.Replica.Raft.Options.ElectionTimeout * 2)
                Fail(waiting, "although it has had no leader for two election time-outs");
        }

        void Fail(WaitingWatches.Waiting waiting, string why) => oracle.Fail(
            InTime,
            $"{host} lets a watch of {CallText.Of(waiting.Range)} from revision {waiting.Revision} wait, {why}");
    }
}
