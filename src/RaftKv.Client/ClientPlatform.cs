using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using RaftKv.Hosting;
using RaftKv.Hosting.Sockets;
using RaftKv.Hosting.Threading;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>The platform of a Clerk: a loop and sockets, but no disk.</summary>
internal sealed class ClientPlatform : IAsyncDisposable
{
    private readonly LoopThread _loop;
    private readonly SocketNetwork _network;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isClosing;

    public ClientPlatform(ILoggerFactory logging, TlsOptions? tls = null)
    {
        var log = logging.CreateLogger("RaftKv.Sockets");
        var credentials = tls is null ? null : new TlsCredentials(tls, log);
        // An unhandled exception on the loop ends the process. Otherwise callers would wait for ever.
        _loop = new LoopThread("clerk", static fault => ExceptionDispatchInfo.Throw(fault));
        _network = new SocketNetwork(_loop, log, credentials: credentials);
        Platform = new NodePlatform(_loop, _loop.Timers, _network, NoDisk.Instance, new OsEntropy(), logging);
    }

    public NodePlatform Platform { get; }

    /// <summary>Lets a silent connection stay open for at least this long. Call it before the first one.</summary>
    public void AllowSilence(TimeSpan silence) => _network.AllowSilence(silence);

    /// <summary>
    /// Closes the connections. Any thread may call this; later callers wait until the first call is done.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        // Runs on the loop, after everything posted before it, so that operations can still complete.
        if (!Interlocked.Exchange(ref _isClosing, true))
            _loop.Post(
                _ =>
                {
                    _network.Dispose();
                    _closed.SetResult();
                },
                null);
        await _closed.Task.OnLoopOrPool();
        _loop.Dispose();
    }

    private sealed class NoDisk : IDisk
    {
        public static readonly NoDisk Instance = new();

        public ValueTask<IReadOnlyList<string>> ListAsync() => throw Absent();

        public ValueTask<IDiskFile> OpenAsync(string name) => throw Absent();

        public ValueTask RenameAsync(string from, string to) => throw Absent();

        public ValueTask DeleteAsync(string name) => throw Absent();

        public ValueTask FlushDirectoryAsync() => throw Absent();

        private static NotSupportedException Absent() => new("A client has no disk.");
    }
}
