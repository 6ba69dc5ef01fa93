using System.Diagnostics;
using System.Net;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftKv.Aspire;

namespace Aspire.Hosting;

/// <summary>Adds clusters to an AppHost, for development and tests. They listen on loopback, without TLS.</summary>
public static class RaftKvBuilderExtensions
{
    private const int ServersOfProject = 3;

    private static readonly string _program = Path.Combine(AppContext.BaseDirectory, "raftkv", "RaftKv.Node.dll");

    /// <summary>Adds a store. Its nodes are processes, whose program comes with this package.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">The name of the resource, of its connection string and of the cluster.</param>
    /// <param name="nodes">1, or 3 for a store that goes on without one of them.</param>
    /// <exception cref="DistributedApplicationException">The application is being published.</exception>
    public static IResourceBuilder<RaftKvResource> AddRaftKv(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 3)
    {
        if (nodes is not (1 or 3))
            throw new ArgumentOutOfRangeException(nameof(nodes), nodes, "A store has 1 or 3 nodes.");
        var store = AddCluster(builder, name, nodes, FoundAsync);
        return store.WithServers(id => builder.AddExecutable($"{name}-{id}", "dotnet", builder.AppHostDirectory)
            .WithArgs(context => Array.ForEach(Arguments("serve", store.Resource, id), context.Args.Add))
            .WithHttpEndpoint(env: "RAFTKV_HttpPort")
            .WithUrlForEndpoint("http", url => url.DisplayText = "Status")
            .WithHttpHealthCheck("/health")
            .WithOtlpExporter());
    }

    /// <summary>Runs a project as three servers of its class, its state machine or its embedded store.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">The name of the resource, of its connection string and of the cluster.</param>
    /// <param name="projectPath">The project, relative to the AppHost. Its launch profile is not used.</param>
    /// <param name="section">The section of the configuration that the project gives to its server.</param>
    /// <param name="configure">Adds more to each server, such as <c>WithHttpEndpoint</c>.</param>
    /// <exception cref="DistributedApplicationException">The application is being published.</exception>
    public static IResourceBuilder<RaftKvResource> AddRaftKvServers(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, string projectPath, string section,
        Action<IResourceBuilder<DotnetProjectResource>>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(section);
        var cluster = AddCluster(builder, name, ServersOfProject, found: static (_, _) => Task.CompletedTask);
        var files = cluster.Resource.Files;
        var prefix = $"{section.Replace(":", "__", StringComparison.Ordinal)}__";
        return cluster.WithServers(id =>
        {
            // All three would take the ports of a launch profile.
            var server = builder
                .AddDotnetProject($"{name}-{id}", projectPath, options => options.ExcludeLaunchProfile = true)
                .WithEnvironment("DOTNET_ENVIRONMENT", builder.Environment.EnvironmentName)
                .WithEnvironment($"{prefix}Id", () => $"{id}")
                .WithEnvironment($"{prefix}ClusterId", name)
                .WithEnvironment($"{prefix}Start", "Auto")
                .WithEnvironment($"{prefix}DataDirectory", () => files.DirectoryOf(id))
                .WithHealthCheck(AddCheck(builder, $"{name}-{id}", cluster.Resource, [id]));
            foreach (var member in files.Ids)
                server.WithEnvironment($"{prefix}Members__{member}", () => files.AddressOf(member));
            configure?.Invoke(server);
            return server;
        });
    }

    /// <summary>Keeps the data and the ports between runs. Otherwise each run begins with an empty cluster.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="path">A directory, relative to the AppHost. The cluster makes one with its name in it.</param>
    public static IResourceBuilder<RaftKvResource> WithDataDirectory(
        this IResourceBuilder<RaftKvResource> cluster, string path)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(path);
        cluster.Resource.Files.Parent = Path.GetFullPath(path, cluster.ApplicationBuilder.AppHostDirectory);
        return cluster;
    }

    private static IResourceBuilder<RaftKvResource> AddCluster(
        IDistributedApplicationBuilder builder, string name, int size, Func<RaftKvResource, int, Task> found)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.ExecutionContext.IsPublishMode)
            throw new DistributedApplicationException(
                $"The RaftKv cluster '{name}' is for development, and cannot be published: each server needs its own "
                + "machine and disk. Deploy it with deploy/kubernetes of the RaftKv repository. Unless "
                + $"builder.ExecutionContext.IsRunMode, call AddConnectionString(\"{name}\") instead.");
        var cluster = new RaftKvResource(name, size);
        builder.OnBeforeStart(async (start, _) =>
        {
            start.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped
                .Register(cluster.Files.Dispose);
            var runs = Path.Combine(start.Services.GetRequiredService<IAspireStore>().BasePath, "raftkv");
            await cluster.Files.OpenAsync(runs, id => found(cluster, id));
            foreach (var (server, port) in cluster.Servers.Zip(cluster.Files.Ports))
            {
                builder.CreateResourceBuilder(server)
                    .WithEndpoint(RaftKvResource.EndpointName, endpoint => endpoint.TargetPort = endpoint.Port = port);
            }
        });
        return builder.AddResource(cluster)
            .WithInitialState(new() { ResourceType = "RaftKv", State = KnownResourceStates.Starting, Properties = [] })
            .WithIconName("DatabaseMultiple")
            .WithHealthCheck(AddCheck(builder, name, cluster, cluster.Files.Ids))
            .OnInitializeResource(async (_, start, stop) =>
            {
                await start.Eventing.PublishAsync(new ConnectionStringAvailableEvent(cluster, start.Services), stop);
                await ClusterState.FollowAsync(cluster, start.Notifications, stop);
            });
    }

    private static IResourceBuilder<RaftKvResource> WithServers<T>(
        this IResourceBuilder<RaftKvResource> cluster, Func<int, IResourceBuilder<T>> add)
        where T : IResourceWithEndpoints
    {
        cluster.Resource.Servers = [.. cluster.Resource.Files.Ids.Select(id => (IResourceWithEndpoints)add(id)
            .WithParentRelationship(cluster)
            .WithEndpoint(RaftKvResource.EndpointName, endpoint =>
            {
                // A proxy would accept connections for a server that is down.
                endpoint.IsProxied = false;
                endpoint.TargetHost = $"{IPAddress.Loopback}";
            }).Resource)];
        return cluster;
    }

    private static string AddCheck(
        IDistributedApplicationBuilder builder, string name, RaftKvResource cluster, IEnumerable<int> ids)
    {
        var key = $"{name}_check";
        builder.Services.AddHealthChecks().AddAsyncCheck(key, stop => ClusterState.CheckAsync(cluster, ids, stop));
        return key;
    }

    private static string[] Arguments(string command, RaftKvResource store, int id) =>
    [
        _program, command, "--id", $"{id}", "--cluster", store.Name, "--data-directory", store.Files.DirectoryOf(id),
        .. store.Files.Ids.SelectMany(member => (string[])["--member", $"{member}={store.Files.AddressOf(member)}"]),
    ];

    private static async Task FoundAsync(RaftKvResource store, int id)
    {
        var result = await Process.RunAndCaptureTextAsync("dotnet", Arguments("init", store, id));
        if (result.ExitStatus.ExitCode != 0)
            throw new DistributedApplicationException($"The store '{store.Name}' was not made: {result.StandardError}");
    }
}
