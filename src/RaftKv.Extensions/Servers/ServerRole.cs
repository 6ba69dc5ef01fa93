using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Nodes;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Extensions;

/// <summary>
/// A <see cref="ServerHost"/> serves one role: a store, a class or a state machine. The host calls the methods in their
/// order here, and those with a platform on the node's loop.
/// </summary>
internal abstract class ServerRole(ServerSetup setup, IServiceProvider services) : IDisposable
{
    private readonly TaskCompletionSource _needed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Names the content in messages.</summary>
    public abstract string Name { get; }

    /// <summary>Whether <see cref="ReleaseAsync"/> has anything to do.</summary>
    public virtual bool NeedsRelease => false;

    /// <summary>Whether the commands run the user's code, whose results may depend on the runtime.</summary>
    public abstract bool RunsUserCode { get; }

    /// <summary>Prepares the stop on the loop, while the host's other services still run. It may be absent.</summary>
    public virtual Func<Task>? Leave => null;

    /// <summary>Completes when the program waits for a cluster that may lack this server.</summary>
    public Task Needed => _needed.Task;

    /// <summary>Says why the program cannot serve yet, although the node may be healthy.</summary>
    public virtual string? Missing => null;

    public ServerHostOptions Options { get; } = setup.Options;

    public KvServerOptions Server { get; } = setup.Server;

    public TemporaryServer? Temporary { get; } = setup.Temporary;

    public OwnCluster Cluster { get; } = new(setup.Options.DataDirectory);

    public ILoggerFactory Logging { get; } = services.GetRequiredService<ILoggerFactory>();

    public ILogger Log => field ??= Logging.CreateLogger("RaftKv.Node");

    /// <summary>The host's listeners ignore a meter whose scope is not this factory.</summary>
    protected IMeterFactory? Meters { get; } = services.GetService<IMeterFactory>();

    /// <summary>Makes a new cluster from this node's data, instead of a start.</summary>
    public abstract Task RecoverAsync(ServerRecovery recovery, NodePlatform platform);

    /// <summary>Adds the role's own settings to those that all nodes have.</summary>
    public abstract StoreNodeOptions Complete(StoreNodeOptions node, NodePlatform platform);

    /// <summary>Starts the node and its metrics.</summary>
    public abstract Task<IMemberNode> StartAsync(HostedNode host, StoreNodeOptions node, NodePlatform platform);

    /// <summary>Opens further ports. By then, the cluster would notice the loss of this node's data.</summary>
    public virtual Task OpenAsync(HostedNode host, NodePlatform platform) => Task.CompletedTask;

    /// <summary>Answers the callers that wait for this server, because it has failed. Any thread may call it.</summary>
    public virtual void EndWaits()
    {
    }

    /// <summary>Ends the role's clients, before the node stops.</summary>
    public virtual Task CloseAsync(bool hasFailed) => Task.CompletedTask;

    /// <summary>Disposes the user's objects, after a stop or a fault. It also ends a start.</summary>
    public virtual Task ReleaseAsync(NodePlatform platform) => Task.CompletedTask;

    /// <summary>Ends the role's clients at once, while the loop still runs.</summary>
    public abstract void DisposeClients();

    /// <summary>Frees the rest, after the loop has stopped.</summary>
    public abstract void Dispose();

    /// <summary>Completes <see cref="Needed"/>. Any thread may call it.</summary>
    public void Need() => _needed.TrySetResult();
}
