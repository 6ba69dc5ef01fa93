using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Tests that set variables of this process run alone, because the nodes of others would read them.</summary>
[CollectionDefinition(nameof(SharedEnvironment), DisableParallelization = true)]
public sealed class SharedEnvironment;
