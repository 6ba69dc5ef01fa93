using System.Collections.Immutable;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Searches for an order of all calls in which the model gives their answers, as Wing and Gong do. Three rules leave
/// almost no choice. A header tells the revision of its call. A watch of all keys tells the changes of each revision,
/// also those of calls with an unknown outcome. A change without a revision is tried only when an answer needs it.
/// </summary>
/// <param name="evidence">What the clients saw.</param>
/// <param name="rules">The model.</param>
/// <param name="changes">The events of each revision, as the watch of all keys has reported them.</param>
/// <param name="users">The users of each revision that has changed them.</param>
internal sealed class OrderSearch(Evidence evidence, StoreRules rules, ILookup<long, Event> changes, UsersLog users)
{
    private const int MostPositions = 200_000;

    private readonly List<Fact> _facts = evidence.Facts;
    private readonly HashSet<(ulong, EtcdState)> _visited = [];
    private Position? _deepest;

    /// <summary>Whether the search has ended at its limit, without a verdict.</summary>
    public bool IsUndecided => _visited.Count > MostPositions;

    /// <summary>Searches for an order that begins at an instant.</summary>
    /// <returns>The last instant of an order that explains everything; null if there is none.</returns>
    public Instant? Run(Instant first)
    {
        var start = Settle(new Position(first, [], 0, [], 0));
        var paths = new Stack<IEnumerator<Position>>([Enumerable.Repeat(start, 1).GetEnumerator()]);
        while (paths.TryPeek(out var ways) && !IsUndecided)
        {
            if (!ways.MoveNext())
            {
                paths.Pop().Dispose();
                continue;
            }

            var position = ways.Current;
            if (!_visited.Add((position.Key, position.Instant.State)))
                continue;
            if (Progress(position) == _facts.Count && position.Instant.Revision >= evidence.LastRevision)
                return position.Instant;
            if (_deepest is null || (Progress(position), position.Instant.Revision)
                .CompareTo((Progress(_deepest), _deepest.Instant.Revision)) > 0)
                _deepest = position;
            paths.Push(Continuations(position).Select(Settle).GetEnumerator());
        }

        return null;
    }

    /// <summary>Describes the answer or the revision at which the best order ends.</summary>
    public Finding Explain()
    {
        var (instant, next) = (_deepest!.Instant, _deepest.Instant.Revision + 1);
        var waiting = _deepest.Waiting.Select(index => _facts[index]).OrderBy(fact => fact.UntilTicks).ToList();
        var fact = waiting.Find(fact => fact.Revision > 0 && fact.Revision < next)
            ?? waiting.Find(fact => fact.UntilTicks <= evidence.SeenTicks(next))
            ?? waiting.Find(fact => fact.Revision == next && StoreRules.Writes(fact.Call.Request));
        return fact is null
            ? new(evidence.SeenTicks(next), EtcdProperties.Linearizability,
                users.ChangeOf(next) is { } stored ? $"revision {next} stores {stored}, but no call makes this change"
                : $"a watch of all keys reports {CallText.Of(changes[next])} for revision {next}, but no call makes "
                + "these changes, and no lease with these keys may end yet")
            : new(fact.UntilTicks, fact.Property,
                $"{fact.Call}, called at {Seconds.Moment(fact.FromTicks)}, {fact.Contradiction(instant)}");
    }

    private static int Progress(Position position) => position.Next - position.Waiting.Length;

    private static ulong KeyOf(int number) => SplitMix64.Mix((ulong)number + 1);

    /// <summary>
    /// Takes in all calls that begin before the next change, and drops each fact that is true without a change. That
    /// never hinders a later call.
    /// </summary>
    private Position Settle(Position position)
    {
        var (instant, next, key) = (position.Instant, position.Next, position.Key);
        var deadline = evidence.SeenTicks(instant.Revision + 1);
        var (waiting, writes) = (new List<int>(), new List<(int, EtcdState)>());
        Array.ForEach(position.Waiting, Try);
        while (next < _facts.Count && _facts[next].FromTicks < deadline)
            Try(next++);
        return new Position(instant, [.. waiting], next, position.Used, key) { Deadline = deadline, Writes = writes };

        void Try(int index)
        {
            var fact = _facts[index];
            var after = fact.Revision == 0 || fact.Revision - instant.Revision is 0 or 1 ? fact.Apply(instant) : null;
            if (ReferenceEquals(after, instant.State) && !fact.HidesChanges && !evidence.MayRenewNextLease(fact))
            {
                (instant, key) = (Renewed(instant, fact.Renews, fact.FromTicks), key ^ KeyOf(index));
                return;
            }

            waiting.Add(index);
            deadline = Math.Min(deadline, fact.UntilTicks);
            if (after is not null)
                writes.Add((index, after));
        }
    }

    private IEnumerable<Position> Continuations(Position position)
    {
        var (instant, revision) = (position.Instant, position.Instant.Revision);
        var waiting = position.Waiting.Select(index => _facts[index]).ToList();
        var mayAdvance = !waiting.Exists(fact => fact.Revision > 0 && fact.Revision <= revision);
        foreach (var (index, after) in position.Writes.OrderBy(write => write.After.Keys.Revision))
        {
            if (after.Keys.Revision > revision && !(mayAdvance && IsReported(after)))
                continue;
            yield return position with
            {
                Instant = Renewed(instant.Then(after), _facts[index].Renews, _facts[index].FromTicks),
                Waiting = [.. position.Waiting.Where(other => other != index)],
                Key = position.Key ^ KeyOf(index),
            };
        }

        var reported = changes[revision + 1].Select(change => change.Kv)
            .Select(pair => pair.Version > 0 ? pair.Lease : instant.Keys.Get(pair.Key)?.Lease ?? 0)
            .Where(lease => lease != 0).Distinct().ToList();
        if (mayAdvance && revision < evidence.LastRevision)
        {
            foreach (var next in Unseen(position, reported, (_, _) => true).Concat(EndedTogether(position, reported)))
                if (next.Instant.Revision > revision && IsReported(next.Instant.State)
                    && users.Allows(next.Instant.State))
                    yield return next;
        }

        waiting.RemoveAll(fact => fact.Revision > revision + 1);
        var leases = waiting.SelectMany(fact => fact.Leases(instant.Keys))
            .Concat(reported.Where(lease => !instant.Keys.Leases.ContainsKey(lease))).Distinct().ToList();
        var needsCompaction = waiting.Exists(fact => fact.NeedsCompaction);
        foreach (var next in Unseen(position, leases, IsNeeded).Where(next => next.Instant.Revision == revision))
            yield return next;

        bool IsNeeded(IMessage request, long lease) => request switch
        {
            CompactionRequest => needsCompaction,
            LeaseGrantRequest or LeaseRevokeRequest => leases.Contains(lease),
            _ => false,
        };
    }

    /// <summary>The changes that no answer has confirmed: ends of some leases, and possibilities.</summary>
    private IEnumerable<Position> Unseen(Position position, List<long> leases, Func<IMessage, long, bool> isWanted)
    {
        var instant = position.Instant;
        var ended = leases.FindAll(position.MayEnd);
        foreach (var lease in ended)
        {
            var keys = instant.Keys.Revoke(lease);
            yield return position with { Instant = instant.Then(instant.State with { Keys = keys }) };
        }

        var tried = new List<IMessage>();
        for (var index = 0; index < evidence.Possibilities.Count; index++)
        {
            var possibility = evidence.Possibilities[index];
            if (possibility.FromTicks >= position.Deadline)
                break;
            if (position.Used.Contains(index) || tried.Contains(possibility.Cause)
                || (possibility.Needs is { } condition && condition.Apply(instant) is null))
                continue;
            tried.Add(possibility.Cause);
            foreach (var chosen in possibility.ChoosesLease ? leases.Except(evidence.ClaimedLeases) : [0])
            {
                var request = possibility.Request(chosen);
                var lease = request.Leases.FirstOrDefault();
                // The end of a lease does the same as its revocation, which stays possible. No id is chosen twice.
                if (!isWanted(request, lease) || (request is LeaseRevokeRequest && ended.Contains(lease))
                    || (request is LeaseGrantRequest && instant.LeaseEnds.ContainsKey(chosen))
                    || rules.Step(instant.State, request).State is var after && ReferenceEquals(after, instant.State))
                    continue;
                // The server never chooses an id again, so a lease that is seen later cannot end now.
                if (request is LeaseRevokeRequest && evidence.AliveTicks.GetValueOrDefault(chosen) > position.Deadline)
                    continue;
                var granted = request is LeaseGrantRequest ? lease : 0;
                if (granted != 0 && evidence.GrantedTtls.TryGetValue(chosen, out var ttl)
                    && ttl != after.Keys.Leases[lease])
                    continue;
                // Nothing tells which of several equal grants has got which id.
                var first = evidence.Possibilities.Find(other => other.Cause.Equals(possibility.Cause))!;
                yield return position with
                {
                    Instant = Renewed(instant.Then(after), granted, first.FromTicks),
                    Used = position.Used.Add(index),
                    Key = position.Key ^ KeyOf(_facts.Count + index),
                };
            }
        }
    }

    /// <summary>Unlike etcd, RaftKv ends the leases that are due at the same time in one revision.</summary>
    private static IEnumerable<Position> EndedTogether(Position position, List<long> leases)
    {
        if (leases.Count < 2 || !leases.TrueForAll(position.MayEnd))
            yield break;
        var instant = position.Instant;
        var keys = leases.SelectMany(instant.Keys.KeysOf)
            .Aggregate(instant.Keys, (rest, key) => rest.Delete(key, ByteString.Empty)).Commit();
        keys = leases.Aggregate(keys, (rest, lease) => rest.Revoke(lease));
        yield return position with { Instant = instant.Then(instant.State with { Keys = keys }) };
    }

    private Instant Renewed(Instant instant, long lease, long fromTicks) => lease == 0 ? instant : instant with
    {
        LeaseEnds = instant.LeaseEnds.SetItem(lease, Math.Max(
            instant.LeaseEnds.GetValueOrDefault(lease), fromTicks + rules.ShortestTicks(instant.Keys.Leases[lease]))),
    };

    private bool IsReported(EtcdState state) => state.Keys.EventsAt(state.Keys.Revision).Select(change => change.Kv)
        .SequenceEqual(changes[state.Keys.Revision].Select(change => change.Kv));

    /// <summary>A beginning of an order.</summary>
    /// <param name="Instant">Its last state.</param>
    /// <param name="Waiting">The facts before <paramref name="Next"/> that it does not have.</param>
    /// <param name="Next">The first fact whose call begins after <see cref="Deadline"/>.</param>
    /// <param name="Used">The possibilities that it has.</param>
    /// <param name="Key">A hash of its facts and possibilities.</param>
    private sealed record Position(Instant Instant, int[] Waiting, int Next, ImmutableHashSet<int> Used, ulong Key)
    {
        /// <summary>The time by which the next change has happened.</summary>
        public long Deadline { get; init; }

        /// <summary>The waiting facts that are true if their call is the next change.</summary>
        public List<(int Fact, EtcdState After)> Writes { get; init; } = [];

        public bool MayEnd(long lease) =>
            Instant.Keys.Leases.ContainsKey(lease) && Instant.LeaseEnds[lease] <= Deadline;
    }
}
