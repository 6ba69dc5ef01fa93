namespace RaftKv.Torture.Loads;

/// <summary>Finds the load that etcd gets in place of one that it cannot run.</summary>
internal static class MatchingLoads
{
    /// <summary>For each such recipe, the one that does the same in the API of etcd.</summary>
    private static readonly Dictionary<string, string> _matches = new()
    {
        ["KV/RangeStream:large-values"] = "KV/Range:large-values",
        ["Clerk/Get:value"] = "KV/Range:value",
        ["Clerk/Get:large-value"] = "KV/Range:large-value",
        ["Clerk/Get:spread"] = "KV/Range:spread-value",
        ["Clerk/Scan:keys"] = "KV/Range:keys",
        ["Clerk/CompareAndSwap:large-value"] = "KV/Txn:failed-compare",
        ["Clerk/Transaction:values"] = "KV/Txn:failed-compare",
        ["Clerk/ReadLeases:leases"] = "Lease/LeaseLeases:leases",
        ["Clerk/Watch:history"] = "Watch/Watch:history",
        ["Clerk/Put:many"] = "KV/Put:many",
        ["Clerk/Append:many"] = "KV/Put:many",
        ["Clerk/Delete:many"] = "KV/Put:many",
        ["Clerk/DeleteRange:many"] = "KV/Put:many",
        ["Clerk/Compact:many"] = "KV/Compact:many",
        ["Clerk/GrantLease:many"] = "Lease/LeaseGrant:many",
        ["Clerk/KeepLease:many"] = "Lease/LeaseKeepAlive:many",
        ["Clerk/RevokeLease:many"] = "Lease/LeaseRevoke:keys",
        ["Clerk/KeepAlive:many"] = "Lease/LeaseKeepAlive:many",
        ["Clerk/CloseSession:many"] = "Lease/LeaseRevoke:keys",
        ["Clerk/OpenSession:many"] = "Lease/LeaseGrant:many",
        ["Clerk/Alarm:many"] = "Maintenance/Alarm:many",
        ["Clerk/Call:many"] = "KV/Put:many",
        ["Clerk/Query:many"] = "KV/Range:many",
        ["Administration/Status:many"] = "Maintenance/Status:many",
        ["Administration/Transfer:many"] = "Maintenance/MoveLeader:many",
        ["Administration/Membership:many"] = "Cluster/MemberRemove:many",
        ["Administration/ReadSnapshot:store"] = "Maintenance/Snapshot:store",
    };

    /// <summary>Returns the load itself if etcd can run it. A matching load never has more calls.</summary>
    /// <param name="load">The load on RaftKv.</param>
    /// <param name="all">All loads.</param>
    public static Load For(Load load, IEnumerable<Load> all)
    {
        if (load.Recipe.Name == UserRecipes.LongName)
            return WithShorterNames(load);
        if (!_matches.TryGetValue(NameOf(load.Recipe), out var name))
            return load;
        var transport = load.Transport == Transport.Clerk ? Transport.Grpc : load.Transport;
        var match = all.First(each => each.Transport == transport && NameOf(each.Recipe) == name);
        var recipe = match.Recipe with { Calls = Math.Min(match.Calls, load.Calls) };
        return match with { Recipe = recipe, IsStoreFull = load.IsStoreFull };
    }

    /// <summary>A name of more than 32 KiB ends etcd before the load begins.</summary>
    private static Load WithShorterNames(Load load)
    {
        return load with { Recipe = load.Recipe with { PrepareAsync = PrepareAsync } };

        Task<Workload> PrepareAsync(LoadStore store, LoadSize size) =>
            load.Recipe.PrepareAsync(store, size with { Divisor = 4 });
    }

    private static string NameOf(Recipe recipe) => $"{recipe.Method}:{recipe.Name}";
}
