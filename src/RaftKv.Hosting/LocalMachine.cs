using System.Net;
using System.Net.Security;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Sockets;
using RaftKv.Hosting.Threading;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Hosting;

/// <summary>
/// The platform of a node outside the simulator. It has a loop on its own thread, and uses the sockets, clock and
/// random numbers of this machine. It locks its data directory, so no other process can use it.
/// </summary>
public sealed class LocalMachine : IDisposable
{
    private readonly LoopThread _loop;
    private readonly SocketNetwork _network;
    private readonly FileDisk _disk;

    // It has no timer, and callers use its token after the end, so it is never disposed.
#pragma warning disable CA2213
    private readonly CancellationTokenSource _ended = new();
#pragma warning restore CA2213
    private readonly Action<Exception> _failed;
    private Exception? _fault;

    /// <summary>Starts the loop and locks the directory.</summary>
    /// <param name="name">The name of the loop's thread.</param>
    /// <param name="directory">The directory for files. It is created if it is absent.</param>
    /// <param name="logging">The destination of log messages; <see langword="null"/>: none.</param>
    /// <param name="failed">
    /// Called when nothing on the loop has caught an exception, which ends the loop. <see langword="null"/>: the
    /// exception ends the process, as on any other thread.
    /// </param>
    /// <param name="tls">The files for TLS; <see langword="null"/>: nothing is encrypted.</param>
    /// <exception cref="IOException">
    /// The directory cannot be used, another process uses it, or the files for TLS cannot be used.
    /// </exception>
    public LocalMachine(
        string name,
        string directory,
        ILoggerFactory? logging = null,
        Action<Exception>? failed = null,
        TlsOptions? tls = null)
    {
        logging ??= NullLoggerFactory.Instance;
        var log = logging.CreateLogger("RaftKv.Sockets");
        var credentials = tls is null ? null : new TlsCredentials(tls, log, isNode: true);
        ServerTls = credentials is null ? null : credentials.ForClientPort;
        _failed = failed ?? ExceptionDispatchInfo.Throw;
        _loop = new LoopThread(name, Fail) { Ended = _ended.Cancel };
        _network = new SocketNetwork(_loop, log, credentials: credentials)
        {
            WhyNotListen = endPoint => OpenPort.Problem(
                endPoint, IPAddress.IsLoopback(endPoint.Address), tls is { ClientCaFile.Length: > 0 }, AllowPlaintext),
        };
        try
        {
            _disk = new FileDisk(directory, _loop);
        }
        catch
        {
            _loop.Dispose();
            throw;
        }

        Platform = new NodePlatform(_loop, _loop.Timers, _network, _disk, new OsEntropy(), logging)
        {
            CollectorPauses = GC.GetTotalPauseDuration,
            FreeDiskBytes = _disk.FreeBytesAsync,
            FreeLogDiskBytes = _disk.IsSplit ? _disk.FreeLogBytesAsync : null,
            LiveHeapBytes = Nodes.LiveHeap.Measure,
            Memory = Nodes.NodeMemory.Budget,
            HandlesForClients = FileHandles.ForClients,
            HighestHandle = FileHandles.HighestForConnections,
            UsesTls = credentials is not null,
            AllowsPlaintext = () => AllowPlaintext,
            LongestTurn = () => LongestTurn,
            RunOffLoop = Task.Run,
            RequireAddress = address => HostPort.ParseRemote(address),
        };
    }

    /// <summary>
    /// Whether the node and its etcd API may listen for other machines although clients need no certificate. Then only
    /// users' passwords protect the data. Default: <see langword="false"/>, and such a start fails.
    /// </summary>
    public bool AllowPlaintext { get; init; }

    /// <summary>The services for a node. Use them on the loop only.</summary>
    public NodePlatform Platform { get; }

    /// <summary>
    /// Prepares the next handshake of another server on this machine, such as Kestrel, with the same certificates.
    /// Call it for each connection, so that new certificates are used. <see langword="null"/>: nothing is encrypted.
    /// </summary>
    internal Func<SslServerAuthenticationOptions>? ServerTls { get; }

    /// <summary>The certificates; <see langword="null"/>: nothing is encrypted.</summary>
    internal TlsCredentials? Credentials => _network.Credentials;

    /// <summary>See <see cref="SocketNetwork.Refusal"/>.</summary>
    internal string? Refusal => _network.Refusal;

    /// <summary>The longest turn of the loop in the last one to two minutes. Any thread may read it.</summary>
    public TimeSpan LongestTurn => _loop.Turns.Longest;

    /// <summary>
    /// Creates an empty scratch file in the directory, see <see cref="KeyValue.ValueMemory"/>. It appears with its
    /// first write. Use each file on one thread at a time.
    /// </summary>
    public IScratchFile CreateScratchFile() => _disk.CreateScratchFile();

    /// <inheritdoc cref="SocketNetwork.AllowSilence"/>
    internal void AllowSilence(TimeSpan silence) => _network.AllowSilence(silence);

    /// <inheritdoc cref="FileDisk.BeginStageAsync"/>
    internal ValueTask BeginStageAsync() => _disk.BeginStageAsync();

    /// <summary>Runs an action on the loop. Any thread may call this.</summary>
    /// <returns>Completes when the action is done, with its result or exception.</returns>
    /// <exception cref="ObjectDisposedException">
    /// The loop has stopped before the action was done. The action may have begun, so its outcome is unknown.
    /// </exception>
    public async Task<TResult> RunAsync<TResult>(Func<NodePlatform, Task<TResult>> action)
    {
        ArgumentNullException.ThrowIfNull(action);
        var done = new TaskCompletionSource<TResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var abandonment = _ended.Token.UnsafeRegister(_ => done.TrySetException(Stopped()), null);
        _loop.Post(_ => Begin(), null);
        return await done.Task.ConfigureAwait(false);

        async void Begin()
        {
            try
            {
                done.TrySetResult(await action(Platform));
            }
            catch (Exception failure)
            {
                done.TrySetException(failure);
            }
        }
    }

    /// <summary>Stops the loop, closes the connections and unlocks the directory. Calls in progress fail.</summary>
    public void Dispose()
    {
        _loop.Dispose();
        Nodes.NodeMemory.Budget.Remove(node => node.Loop == _loop);
        _network.Dispose();
        _disk.Dispose();
    }

    private ObjectDisposedException Stopped() =>
        new("The machine's loop has stopped, so the outcome is unknown.", _fault);

    private void Fail(Exception fault)
    {
        _fault = fault;
        // The handler may wait for the callers.
        _ended.Cancel();
        _failed(fault);
    }
}
