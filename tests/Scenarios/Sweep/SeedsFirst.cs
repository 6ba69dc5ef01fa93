using Xunit;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("RaftKv.Scenarios.Sweep.SeedsFirst", "RaftKv.Scenarios")]

namespace RaftKv.Scenarios.Sweep;

/// <summary>Starts the seeds before the other tests, because they find the most and take the longest.</summary>
public sealed class SeedsFirst : ITestCollectionOrderer
{
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderByDescending(HasSeeds);

    private static bool HasSeeds(ITestCollection collection) =>
        collection.DisplayName.EndsWith(typeof(SweepTests).FullName!, StringComparison.Ordinal);
}
