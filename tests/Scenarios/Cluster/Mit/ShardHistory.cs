using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>
/// The history of a sharded store. Each shard counts its own revisions. Operations on several shards are not atomic, so
/// they are left out.
/// </summary>
internal sealed class ShardHistory(Scheduler scheduler, int shards)
{
    private readonly HistoryRecorder<KvInput, KvOutput> _history = new();
    private readonly HistoryClock _clock = new(scheduler);
    private readonly RevisionOrder[] _revisions = [.. Enumerable.Range(1, shards).Select(_ => new RevisionOrder())];

    public IReadOnlyList<Operation<KvInput, KvOutput>> Operations => _history.ToHistory();

    public IClerkObserver ObserverOf(int client) => new Observer(
        [.. _revisions.Select(each => new HistoryObserver(_history, _clock, each, scheduler, client))]);

    private sealed class Observer(HistoryObserver[] shards) : IClerkObserver
    {
        public void Invoked(ClerkOperation operation) => Of(operation)?.Invoked(operation);

        public void Retrying(ClerkOperation operation, string problems) =>
            Of(operation)?.Retrying(operation, problems);

        public void Completed(ClerkOperation operation, in KvResult result) =>
            Of(operation)?.Completed(operation, result);

        public void Failed(ClerkOperation operation, string reason) => Of(operation)?.Failed(operation, reason);

        public void Unknown(ClerkOperation operation, string reason) => Of(operation)?.Unknown(operation, reason);

        private HistoryObserver? Of(ClerkOperation operation)
        {
            var key = operation.Request.Transaction is { Then: [var first, ..] } ? first.Key : operation.Key;
            return key.Length == 0 ? null : shards[ShardMap.ShardOf(key, shards.Length) - 1];
        }
    }
}
