using Xunit;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(RaftKv.Scenarios.Sweep.SeedsFirst))]

namespace RaftKv.Scenarios.Sweep;

/// <summary>Starts the seeds before the other tests, because they find the most and take the longest.</summary>
public sealed class SeedsFirst : ITestCollectionOrderer
{
    public IReadOnlyCollection<TCollection> OrderTestCollections<TCollection>(
        IReadOnlyCollection<TCollection> testCollections)
        where TCollection : ITestCollection =>
        [.. testCollections.OrderByDescending(collection => HasSeeds(collection))];

    private static bool HasSeeds(ITestCollection collection) =>
        collection.TestCollectionDisplayName.Contains(typeof(SweepTests).FullName!, StringComparison.Ordinal);
}
