using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Sockets;
using RaftKv.Hosting.Threading;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Hosting.Nodes;

/// <summary>
/// A node in this process: its machine, the watches of its certificate and its file handles, and what those tell its
/// health check. <c>raftkv serve</c> and the servers in a user's host all run in it.
/// </summary>
internal sealed partial class HostedNode : IDisposable
{
    private readonly ILogger _log;
    private FileHandleMonitor? _handles;

    /// <summary>Starts the loop and locks the directory.</summary>
    /// <exception cref="IOException">The directory or the files for TLS cannot be used.</exception>
    public HostedNode(
        KvServerOptions server, string directory, TlsOptions? tls, ILoggerFactory logging, Action<Exception> failed)
    {
        _log = logging.CreateLogger("RaftKv.Node");
        Machine = new LocalMachine($"node{server.Replica.Raft.Id.Value}", directory, logging, failed, tls)
        {
            // The settings have been checked before any file was created, and `raftkv etcd` has etcd's rules.
            AllowPlaintext = true,
        };
        Machine.AllowSilence(server.Rpc.StallTimeout);
        if (Machine.Credentials is not { } credentials || tls!.IsAutomatic)
            return;
        credentials.IsForMembers = true;
        Certificates = new CertificateMonitor(credentials, tls.CertFile, [HostPort.Parse(server.Address).Host], _log);
    }

    public LocalMachine Machine { get; }

    /// <summary>Watches the certificate of the node's own port; <see langword="null"/> if it has no file.</summary>
    public CertificateMonitor? Certificates { get; }

    /// <summary>Whether clients get another certificate. Then a lone member needs none for its own port.</summary>
    public bool ServesClientsElsewhere { get; init; }

    /// <summary>Watches the certificates of those other ports, if they have any. The caller disposes it.</summary>
    public CertificateMonitor? ClientCertificates { get; init; }

    /// <summary>Starts the store. Call it on the loop.</summary>
    /// <param name="options">The options of the store.</param>
    /// <param name="platform">The platform of the <see cref="Machine"/>, perhaps with more listeners.</param>
    /// <exception cref="IOException">The process has too few file handles, or the data cannot be used.</exception>
    public Task<StoreNode> StartAsync(StoreNodeOptions options, NodePlatform platform)
    {
        if (options.Server.KeyValue.Class is { } hosted)
            WarnOfOwnCultures(hosted.Name);
        return StartAsync(() => StoreNode.StartAsync(options, platform));
    }

    /// <summary>Starts a node with any content. Call it on the loop.</summary>
    /// <exception cref="IOException">The process has too few file handles, or the data cannot be used.</exception>
    public async Task<TNode> StartAsync<TNode>(Func<Task<TNode>> start)
        where TNode : IMemberNode
    {
        if (FileHandleMonitor.StartProblem is { } problem)
            throw new IOException(problem);
        _handles = new FileHandleMonitor(Machine.Platform.Time, reason => StoppedBy(_log, reason));
        var member = await start();
        Certificates?.Expect(HostPort.Parse(member.Options.Address).Host);
        Inform(member.Node.Health);
        member.Node.Heap.Measured += new CollectionPauses(member.Options.Replica.Raft.ElectionTimeout, _log).Check;
        await Machine.BeginStageAsync();
        return member;
    }

    public void Dispose()
    {
        Certificates?.Dispose();
        Machine.Dispose();
        _handles?.Dispose();
    }

    [LoggerMessage(3, LogLevel.Critical, "stopped: {Reason}")]
    private static partial void StoppedBy(ILogger logger, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "{Class} runs in the cultures {Own} of the code that has started the host, but the defaults of the process are "
        + "{Defaults}. If it parses or formats by them, every server and every replay needs the same ones. Let the "
        + "class name its culture in each such call",
        EventName = "OwnCultures")]
    private static partial void LogOwnCultures(ILogger logger, string @class, string own, string defaults);

    private void WarnOfOwnCultures(string hosted)
    {
        var own = ThreadCultures.Current.Describe();
        var defaults = ThreadCultures.FindDefault().Describe();
        if (own != defaults)
            LogOwnCultures(_log, hosted, own, defaults);
    }

    private void Inform(NodeHealth health)
    {
        health.Certificate = () => CertificateExpiry.MostUrgent(
            new[] { Certificates?.Expiry, ClientCertificates?.Expiry }.OfType<CertificateExpiry>(),
            DateTimeOffset.UtcNow);
        health.AddWarning(() => Certificates?.Warning ?? ClientCertificates?.Warning);
        health.Add(
            NodeHealth.Certificates,
            () => ServesClientsElsewhere && !health.HasPeers ? null : Certificates?.Fault(health.HasPeers));
        health.Add(NodeHealth.Ports, () => Machine.Refusal);
    }
}
