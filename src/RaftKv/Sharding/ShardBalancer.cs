using RaftKv.Client;
using RaftKv.Server;

namespace RaftKv.Sharding;

/// <summary>
/// Decides which nodes get which shards. It takes copies from the node with the highest burden, as long as that makes
/// no other node as full. A node's burden is its fullness, plus a little for each copy.
/// </summary>
internal sealed class ShardBalancer
{
    /// <summary>The burden of all shards while they are empty. So an empty or even store is spread by number.</summary>
    private const double BurdenOfEmptyStore = 0.1;

    /// <summary>A move must gain this part of the copy's weight. Otherwise it would only swap two burdens.</summary>
    private const double LeastGain = 0.1;

    /// <summary>If no node has a limit, sizes are weighed against the whole store, and at least against this.</summary>
    private const long LeastScaleBytes = 64 << 20;

    private readonly ShardMap _map;
    private readonly NodeSurvey _survey;
    private readonly SortedDictionary<int, Candidate> _nodes = [];

    // The nodes of each shard, by its index.
    private readonly List<Candidate>[] _places;

    private ShardBalancer(ShardMap map, NodeSurvey survey)
    {
        _map = map;
        _survey = survey;
        var scale = new NodeCapacity(Math.Max(LeastScaleBytes, survey.Sizes.Sum(size => size.QuotaBytes)), 0);
        var usual = survey.Rooms.Values.FirstOrDefault(room => room.HasLimit, scale);
        foreach (var node in map.Nodes.Where(node => !node.IsLeaving))
        {
            var room = survey.Rooms.GetValueOrDefault(node.Id) is { HasLimit: true } own ? own : usual;
            _nodes[node.Id] = new Candidate(node.Id, room, survey.DiskCapacityOf(node.Id), survey.IsSilent(node.Id));
        }

        _places = [.. map.Shards.Select(_ => new List<Candidate>())];
        foreach (var (shard, ids) in map.Shards.Index())
        {
            foreach (var id in ids.Where(_nodes.ContainsKey))
                Add(shard, _nodes[id]);
        }
    }

    private double BurdenOfCopy => BurdenOfEmptyStore / _places.Length;

    /// <summary>Relieves the fullest nodes, with moves to the joiners only.</summary>
    /// <param name="map">The map, with the joiners among its nodes.</param>
    /// <param name="survey">The nodes and the shards.</param>
    /// <param name="joiners">The ids of the joiners.</param>
    public static ShardMap Join(ShardMap map, NodeSurvey survey, IEnumerable<int> joiners)
    {
        var plan = new ShardBalancer(map, survey);
        Candidate[] targets = [.. joiners.Where(plan._nodes.ContainsKey).Select(id => plan._nodes[id])];
        plan.CompleteCopies(copies: null);
        foreach (var joiner in targets)
            plan.UndoStalledMovesFrom(joiner);
        plan.Even(new Rules(targets, MayMove: (_, _) => true, MayPassOn: false));
        return plan.ToMap();
    }

    /// <summary>Gives the copies of the leaving nodes to the emptiest others, and moves no further copy.</summary>
    /// <exception cref="KvRejectedException">There are too few nodes.</exception>
    public static ShardMap Leave(ShardMap map, NodeSurvey survey)
    {
        var plan = new ShardBalancer(map, survey);
        plan.CompleteCopies(copies: null);
        plan.Even(new Rules([.. plan._nodes.Values], MayMove: plan.IsNew, MayPassOn: true));
        return plan.ToMap();
    }

    /// <summary>Makes all nodes about equally full.</summary>
    /// <param name="map">The map.</param>
    /// <param name="survey">The nodes and the shards.</param>
    /// <param name="copies">The number of each shard's replicas; <see langword="null"/>: as many as it has.</param>
    /// <exception cref="KvRejectedException">There are too few nodes.</exception>
    public static ShardMap Balance(ShardMap map, NodeSurvey survey, int? copies = null)
    {
        var plan = new ShardBalancer(map, survey);
        if (copies > plan._nodes.Count)
            throw new KvRejectedException($"{copies} copies of a shard need {copies} nodes. Add nodes first.");
        plan.CompleteCopies(copies);
        plan.Even(new Rules([.. plan._nodes.Values], MayMove: (_, _) => true, MayPassOn: false));
        return plan.ToMap();
    }

    private ShardMap ToMap() =>
        _map with { Shards = [.. _places.Select(nodes => nodes.Select(node => node.Id).Order().ToArray())] };

    private bool IsVoter(int shard, Candidate node) => _survey.Voters[shard].Contains(node.Id);

    private bool IsNew(int shard, Candidate node) => !_map.Shards[shard].Contains(node.Id) && !IsVoter(shard, node);

    private double BurdenOf(Candidate node) => node.FullnessWith(node.Load) + (node.Shards.Count * BurdenOfCopy);

    private double WeightOf(int shard, Candidate node) => node.FullnessWith(_survey.Sizes[shard]) + BurdenOfCopy;

    /// <summary>Gives each shard its number of copies, the largest first. A node that still has one keeps it.</summary>
    private void CompleteCopies(int? copies)
    {
        foreach (var shard in Enumerable.Range(0, _places.Length).OrderByDescending(i => _survey.Sizes[i].QuotaBytes))
        {
            var place = _places[shard];
            var wanted = copies ?? _map.Shards[shard].Count;
            if (wanted > _nodes.Count)
                throw new KvRejectedException(
                    $"Shard {shard + 1} has {wanted} replicas, but only {_nodes.Count} nodes would be left.");
            while (place.Count < wanted)
            {
                var others = _nodes.Values.Except(place);
                Add(shard, others.MinBy(node => (
                    !IsVoter(shard, node), node.IsSilent, _survey.LacksDiskFor(node.Id, node.Shards.Append(shard)),
                    BurdenOf(node) + WeightOf(shard, node)))!);
            }

            while (place.Count > wanted)
                Remove(shard, place.MaxBy(node => (node.IsSilent, BurdenOf(node), node.Id))!);
        }
    }

    /// <summary>A node that was leaving keeps the shards whose new nodes have died.</summary>
    private void UndoStalledMovesFrom(Candidate joiner)
    {
        foreach (var (shard, place) in _places.Index())
        {
            if (IsVoter(shard, joiner) && !place.Contains(joiner)
                && place.Find(node => node.IsSilent && !IsVoter(shard, node)) is { } dead)
                Move(shard, dead, joiner);
        }
    }

    /// <summary>This ends, because after each step all nodes that it has touched are below the first one.</summary>
    private void Even(Rules rules)
    {
        while (_nodes.Values.OrderByDescending(BurdenOf).Any(node => TryRelieve(node, rules, [node], ceiling: null)))
            continue;
    }

    /// <summary>Moves one copy away from a node, if both nodes then stay below a ceiling.</summary>
    /// <param name="node">The node.</param>
    /// <param name="rules">The possible moves.</param>
    /// <param name="tried">The nodes that have been asked to give a copy away in this step.</param>
    /// <param name="ceiling">That of the step; <see langword="null"/>: the step begins with this node.</param>
    private bool TryRelieve(Candidate node, Rules rules, HashSet<Candidate> tried, double? ceiling)
    {
        var burden = BurdenOf(node);
        Candidate[] targets = [.. rules.Targets.Where(target => !target.IsSilent).OrderBy(BurdenOf)];
        foreach (var shard in ShardsToGiveAway(node, rules))
        {
            var limit = ceiling ?? burden - (LeastGain * WeightOf(shard, node));
            foreach (var target in targets.Where(target => !_places[shard].Contains(target)))
            {
                Move(shard, node, target);
                var isRelieved = ceiling is null ? BurdenOf(node) < limit : IsBelow(node, limit);
                if (isRelieved && (IsBelow(target, limit) || TryPassOn(target, limit)))
                    return true;
                Move(shard, target, node);
            }
        }

        return false;

        bool TryPassOn(Candidate target, double limit) =>
            rules.MayPassOn && tried.Add(target) && TryRelieve(target, rules, tried, limit);
    }

    private bool IsBelow(Candidate node, double ceiling) => BurdenOf(node) < ceiling
        && node.Room.FullnessWith(node.Load) < 1 && !_survey.LacksDiskFor(node.Id, node.Shards);

    /// <summary>
    /// First the largest shards that do not take a node below the average, and then the smallest others. So a joiner
    /// relieves all full nodes, and is not filled by the first one.
    /// </summary>
    private int[] ShardsToGiveAway(Candidate node, Rules rules)
    {
        var excess = BurdenOf(node) - _nodes.Values.Average(BurdenOf);
        return
        [
            .. from shard in node.Shards
               where rules.MayMove(shard, node)
               let weight = WeightOf(shard, node)
               orderby weight > excess, Math.Abs(weight - excess)
               select shard,
        ];
    }

    private void Move(int shard, Candidate from, Candidate to)
    {
        Remove(shard, from);
        Add(shard, to);
    }

    private void Add(int shard, Candidate node)
    {
        _places[shard].Add(node);
        node.Shards.Add(shard);
        node.Load = node.Load.Plus(_survey.Sizes[shard]);
    }

    private void Remove(int shard, Candidate node)
    {
        _places[shard].Remove(node);
        node.Shards.Remove(shard);
        node.Load = node.Load.Minus(_survey.Sizes[shard]);
    }

    /// <summary>The moves that a command may make.</summary>
    /// <param name="Targets">The nodes that may get copies.</param>
    /// <param name="MayMove">Whether the copy of a shard on a node may move.</param>
    /// <param name="MayPassOn">Whether a node may make room for a copy by passing another one on.</param>
    private sealed record Rules(Candidate[] Targets, Func<int, Candidate, bool> MayMove, bool MayPassOn);

    /// <summary>A node that stays. If it is silent, it gets a shard only if no other node can take it.</summary>
    private sealed class Candidate(int id, NodeCapacity room, long diskBytes, bool isSilent)
    {
        public int Id => id;

        public NodeCapacity Room => room;

        public bool IsSilent => isSilent;

        public SortedSet<int> Shards { get; } = [];

        public StoreSize Load { get; set; }

        /// <summary>How full a load makes the node's quota, heap or disk, whichever is the fullest.</summary>
        public double FullnessWith(StoreSize load) =>
            Math.Max(room.FullnessWith(load), (double)load.QuotaBytes / diskBytes);
    }
}
