using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Moves shards. Each change must write a map that follows from the one before it. <see cref="Convergence"/> demands in
/// the end that the shards are where the last map wants them, and nowhere else.
/// </summary>
internal sealed class ShardOperations(SimCluster cluster, SeedConfiguration configuration)
{
    private const string Property = "shards go where they are sent";

    // See OperationSettings.MemoryBytes.
    private const int SmallNode = 1;
    private const int LargeNode = 2;
    private const int MostFillKeys = 200;

    private readonly List<ShardMap> _maps = [];
    private LogIndex _index;

    // Changes that are under way, or that the nodes may still be carrying out.
    private int _openChanges;
    private int _changes;
    private bool _isOutgrowing;

    private bool HasLimits =>
        configuration.Operations?.MemoryBytes > 0 || configuration.Storage.Limits.MaxStoreBytes > 0;

    /// <summary>Records the maps among the commands of the controller.</summary>
    public void Applied(LogIndex index, KvCommand command, KvResult result)
    {
        if (index <= _index)
            return;
        _index = index;
        if (command.Operation == KvOperation.CompareAndSwap && result is { Status: KvStatus.Ok, Succeeded: true }
            && ShardMap.Decode(command.Value) is { } map && !_maps.Exists(old => old.Version == map.Version))
        {
            _maps.Add(map);
            if (map.Refusals is not null)
                cluster.Situations.Reach(Situation.ShardMoveTakenBack);
        }
    }

    public Task JoinAsync(Job job) => JoinAsync(job, DrawNode(job));

    public Task LeaveAsync(Job job)
    {
        var node = DrawNode(job);
        return ChangeAsync(
            job, $"let n{node} leave", administrator => administrator.LeaveAsync([node], job.Token),
            (old, map) => Staying(map).SequenceEqual(Staying(old).Except([node]))
                && PromisedMoves.KeepsCopies(old, map) && PromisedMoves.MovesOnlyFrom(node, old, map),
            old => old.Shards.Any(nodes => nodes.Count > Staying(old).Except([node]).Count()));
    }

    public Task BalanceAsync(Job job) => ChangeAsync(
        job, "balance the shards", administrator => administrator.BalanceAsync(job.Token),
        (old, map) => map.Nodes.SequenceEqual(old.Nodes) && PromisedMoves.KeepsCopies(old, map),
        isImpossible: _ => false, filled: Staying);

    public Task MoveAsync(Job job)
    {
        var shard = job.Draw.OneIn(16)
            ? configuration.Shards + 1
            : job.Draw.Any([.. Enumerable.Range(1, configuration.Shards)]);
        var joined = _maps is [.., var last] && !job.Draw.OneIn(8) ? Staying(last) : Enumerable.Range(1, 3);
        int[] nodes = [.. joined.Where(_ => job.Draw.OneIn(2))];
        return MoveAsync(job, shard, nodes);
    }

    /// <summary>
    /// Moves the first shard to a node with much memory, fills it there, and sends it to a node with less. Its leader
    /// must take that move back, or the shard would never arrive.
    /// </summary>
    public async Task OutgrowAsync(Job job)
    {
        if (_isOutgrowing || configuration.Nodes < LargeNode)
            return;
        _isOutgrowing = true;
        try
        {
            if (_maps is not [.., var last] || !Staying(last).Contains(LargeNode))
                await JoinAsync(job, LargeNode);
            await MoveAsync(job, shard: 1, [LargeNode]);
            await FillFirstShardAsync(job);
            await MoveAsync(job, shard: 1, job.Draw.Any<int[]>([SmallNode], [SmallNode, LargeNode]));
        }
        finally
        {
            _isOutgrowing = false;
        }
    }

    /// <summary>Reads the map from any node and from the controller. A store without shards has none.</summary>
    public async Task ReadAsync(Job job)
    {
        job.Announce("read the map of the shards");
        var (floor, known) = (_maps.Count, await job.Clerk.GetShardMapAsync());
        job.Require(job.Store.IsSharded ? IsAmong(known!, 0) : known is null, Property, $"gets {Text(known)}");
        job.MayBeRejected = !job.Store.IsSharded;
        await using var administrator = new ShardAdministrator(job.Clerk);
        var map = await administrator.ReadAsync(job.Token);
        job.Require(IsAmong(map, floor - 1), "a read sees what was committed before it", $"gets {Text(map)}");
        job.Outcome = $": {Text(map)}; {await administrator.ProblemAsync(map, 1, job.Token)}";
    }

    /// <summary>Waits until all shards have arrived.</summary>
    public static async Task WaitAsync(Job job)
    {
        job.Announce("wait for the shards");
        await using var administrator = new ShardAdministrator(job.Clerk);
        await administrator.WaitAsync(job.Token);
    }

    /// <summary>Writes to the controller, which takes nothing but maps.</summary>
    public static async Task IntrudeAsync(Job job)
    {
        var request = job.Draw.Any(
            KvRequest.Put(ShardMap.Key, job.Draw.Value()), KvRequest.Delete(ShardMap.Key), KvRequest.Put("a", default));
        job.Announce($"{CallText.Of(request)} in the controller");
        job.MayBeRejected = true;
        await using var controller = job.Clerk.For(ShardMap.ControllerOf(job.Client.Group));
        job.Cancellation.CancelAfter(job.Draw.Time(2, 3));
        await controller.ExecuteAsync(request, job.Token);
        job.Require(false, Property, "succeeds");
    }

    private static IEnumerable<int> Staying(ShardMap map) => PromisedMoves.Staying(map);

    private static string Text(ShardMap? map) => map is null ? "no map"
        : $"map {map.Version} with nodes {string.Join(' ', map.Nodes.Select(n => $"{n.Id}{(n.IsLeaving ? "-" : "")}"))}"
            + $" and shards on {string.Join(", ", map.Shards.Select(nodes => string.Join(' ', nodes)))}";

    /// <summary>
    /// Whether a leader has taken back a move that a map asks for. It may only if the nodes differ in their memory.
    /// </summary>
    private bool IsTakenBack(ShardMap wanted) => configuration.Operations!.MemoryBytes > 0 && _maps.Exists(
        later => later.Version > wanted.Version && later.Refusals is not null
            && wanted.Shards.Zip(later.Shards).Any(shard => shard.First.Except(shard.Second).Any()));

    private bool IsAmong(ShardMap map, int first) => _maps.Skip(first).Any(each => Text(each) == Text(map));

    private int DrawNode(Job job) => job.Draw.Any([.. Enumerable.Range(1, configuration.Nodes)]);

    private static async Task FillFirstShardAsync(Job job)
    {
        var keys = Enumerable.Range(0, MostFillKeys).Select(number => (KvKey)$"fill{number}");
        try
        {
            foreach (var key in keys.Where(key => job.Store.OracleOf(key) == job.Store.Oracles[0]))
                await job.ExecuteAsync(KvRequest.Put(key, "."u8.ToArray()));
        }
        catch (KvRejectedException)
        {
            // The oracle has agreed that the shard is full.
        }
    }

    private Task JoinAsync(Job job, int node) => ChangeAsync(
        job, $"let n{node} join", administrator => administrator.JoinAsync([new(node, $"n{node}")], job.Token),
        (old, map) => Staying(map).SequenceEqual(Staying(old).Union([node]).Order())
            && PromisedMoves.KeepsCopies(old, map) && PromisedMoves.MovesOnlyTo(node, old, map),
        isImpossible: _ => false, filled: _ => [node]);

    private Task MoveAsync(Job job, int shard, int[] nodes) => ChangeAsync(
        job, $"move shard {shard} to nodes [{string.Join(' ', nodes)}]",
        administrator => administrator.MoveAsync(shard, nodes, job.Token),
        (old, map) => map.Nodes.SequenceEqual(old.Nodes) && map.Shards.Index().All(
            each => each.Item.SequenceEqual(each.Index == shard - 1 ? nodes : old.Shards[each.Index])),
        old => shard > configuration.Shards || nodes.Length == 0 || nodes.Except(Staying(old)).Any());

    private async Task ChangeAsync(
        Job job, string text, Func<ShardAdministrator, Task<ShardMap>> change, Func<ShardMap, ShardMap, bool> isDone,
        Func<ShardMap, bool> isImpossible, Func<ShardMap, IEnumerable<int>>? filled = null)
    {
        job.Announce(text);
        var (first, changes, isAlone) = (Math.Max(0, _maps.Count - 1), ++_changes, _openChanges++ == 0);
        // Without the administrator's check of their room, nodes with limits must protect themselves.
        await using var administrator = new ShardAdministrator(job.Clerk) { Force = HasLimits };
        try
        {
            var map = await change(administrator);
            job.Outcome = $": {Text(map)}";
            job.Require(
                IsAmong(map, first + 1)
                    && _maps.Skip(first).Zip(_maps.Skip(first + 1)).Any(IsDone),
                Property, $"returns {Text(map)} after {string.Join("; ", _maps.Skip(first).Select(Text))}");
            // Otherwise a leader with an older map may have moved a shard again.
            if (configuration.Operations is { IsFaultFree: true } && isAlone && changes == _changes)
                job.Require(cluster.Current.HaveShardsArrived(map), Property, $"returns {Text(map)} too early");
            cluster.Situations.Reach(Situation.ShardsMoved);
            _openChanges--;
        }
        catch (KvRejectedException)
        {
            _openChanges--;
            job.MayBeRejected = _maps.Skip(first).Any(isImpossible) || _maps.Skip(first).Zip(_maps.Skip(first + 1))
                .Any(pair => IsDone(pair) && IsTakenBack(pair.Second));
            throw;
        }

        bool IsDone((ShardMap Old, ShardMap Next) step)
        {
            var silent = configuration.Operations is { IsFaultFree: true } ? [] : administrator.Silent;
            // Without limits, the few keys of a seed weigh nothing. A node that has not answered gets no shard.
            var receivers = HasLimits || filled is null ? [] : filled(step.Next).Except(silent.Select(node => node.Id));
            return isDone(step.Old, step.Next) && receivers.All(node => PromisedMoves.HasItsPart(node, step.Next));
        }
    }
}
