using RaftKv.Rigs;
using RaftKv.SystemTests.Etcd;
using RaftKv.SystemTests.Programs;
using Xunit;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("RaftKv.SystemTests.LongestFirst", "RaftKv.SystemTests")]

namespace RaftKv.SystemTests;

/// <summary>Starts the long collections first. Otherwise one of them runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(Rank).ThenBy(collection => collection.DisplayName, StringComparer.Ordinal);

    private static int Rank(ITestCollection collection) => collection.DisplayName switch
    {
        nameof(RealProcesses) or nameof(EtcdProcesses) => 0,
        nameof(SmallSystemsGroup) => 1,
        var name when name.Contains(".Programs.", StringComparison.Ordinal) => 2,
        _ => 3,
    };
}
