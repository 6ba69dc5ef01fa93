using RaftKv.Aspire;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>A cluster on this machine. Its servers are resources of their own, which you can stop and start.</summary>
public sealed class RaftKvResource : Resource, IResourceWithConnectionString
{
    /// <summary>The name of the endpoint at which a server answers Clerks and the other servers.</summary>
    internal const string EndpointName = "raftkv";

    internal RaftKvResource(string name, int size)
        : base(name) => Files = new ClusterFiles(name, size);

    /// <summary>The nodes of a store, or the servers of a project, in the order of their ids.</summary>
    public IReadOnlyList<IResourceWithEndpoints> Servers { get; internal set; } = [];

    /// <summary>The string for <c>AddRaftKvClient</c>: the addresses of all servers, and the cluster's name.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        ReferenceExpression.Create($"Endpoints={Endpoints};ClusterId={Name}");

    internal ClusterFiles Files { get; }

    private ReferenceExpression Endpoints => Servers.Select(server => server.GetEndpoint(EndpointName))
        .Select(each => ReferenceExpression.Create(
            $"{each.Property(EndpointProperty.IPV4Host)}:{each.Property(EndpointProperty.Port)}"))
        .Aggregate((all, next) => ReferenceExpression.Create($"{all},{next}"));

    IEnumerable<KeyValuePair<string, ReferenceExpression>> IResourceWithConnectionString.GetConnectionProperties() =>
        [new("Endpoints", Endpoints), new("ClusterId", ReferenceExpression.Create($"{Name}"))];
}
