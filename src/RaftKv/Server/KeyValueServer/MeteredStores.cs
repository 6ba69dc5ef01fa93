namespace RaftKv.Server;

/// <summary>
/// The groups with the keys of a node, for its metrics: the only group, or the shards. The loop replaces the list, and
/// any thread may read it.
/// </summary>
internal sealed class MeteredStores(KvServer[] first)
{
    private readonly List<Func<KvServer, long>> _counters = [];
    private volatile State _state = new(first, []);

    public IReadOnlyList<KvServer> Servers => _state.Servers;

    /// <summary>Returns a function that adds up a gauge of all stores.</summary>
    public Func<long> Sum(Func<KvServer, long> read) => () => Servers.Sum(read);

    /// <summary>The same for a counter, which must not go back when a shard leaves.</summary>
    public Func<long> Total(Func<KvServer, long> read)
    {
        var index = _counters.Count;
        _counters.Add(read);
        return () =>
        {
            var (servers, departed) = _state;
            return departed.ElementAtOrDefault(index) + servers.Sum(read);
        };
    }

    /// <summary>Replaces the list, and keeps the counts of the stores that it lacks.</summary>
    public void Replace(KvServer[] servers)
    {
        var (before, departed) = _state;
        if (before.SequenceEqual(servers))
            return;
        KvServer[] gone = [.. before.Except(servers)];
        var counts = _counters.Select((read, index) => departed.ElementAtOrDefault(index) + gone.Sum(read));
        _state = new State(servers, [.. counts]);
    }

    private sealed record State(KvServer[] Servers, long[] DepartedCounts);
}
