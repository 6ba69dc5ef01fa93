using RaftKv.Rigs;
using RaftKv.SystemTests.Etcd;
using RaftKv.SystemTests.Programs;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(RaftKv.SystemTests.LongestFirst))]

namespace RaftKv.SystemTests;

/// <summary>Starts the long collections first. Otherwise one of them runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    public IReadOnlyCollection<TCollection> OrderTestCollections<TCollection>(
        IReadOnlyCollection<TCollection> testCollections)
        where TCollection : ITestCollection =>
        [.. testCollections.OrderBy(each => Rank(each.TestCollectionDisplayName))
            .ThenBy(each => each.TestCollectionDisplayName, StringComparer.Ordinal)];

    private static int Rank(string collection) => collection switch
    {
        nameof(RealProcesses) or nameof(EtcdProcesses) => 0,
        nameof(SmallSystemsGroup) => 1,
        var name when name.Contains(".Programs.", StringComparison.Ordinal) => 2,
        _ => 3,
    };
}
