using System.ComponentModel;
using Microsoft.Extensions.Logging;
using RaftKv.Platform;

namespace RaftKv.Node.Hosting;

/// <summary>A <see cref="RaftKv.Hosting.LocalMachine"/> without TLS.</summary>
/// <param name="name">The name of the loop's thread.</param>
/// <param name="directory">The directory for files. It is created if it is absent.</param>
/// <param name="logging">The destination of log messages; <see langword="null"/>: none.</param>
/// <param name="failed">Called with an exception that ends the loop; <see langword="null"/>: the process ends.</param>
[Obsolete("Use RaftKv.Hosting.LocalMachine."), EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LocalMachine(
    string name, string directory, ILoggerFactory? logging = null, Action<Exception>? failed = null) : IDisposable
{
    private readonly RaftKv.Hosting.LocalMachine _machine = new(name, directory, logging, failed);

    /// <inheritdoc cref="RaftKv.Hosting.LocalMachine.Platform"/>
    public NodePlatform Platform => _machine.Platform;

    /// <inheritdoc cref="RaftKv.Hosting.LocalMachine.RunAsync"/>
    public Task<TResult> RunAsync<TResult>(Func<NodePlatform, Task<TResult>> action) => _machine.RunAsync(action);

    /// <inheritdoc cref="RaftKv.Hosting.LocalMachine.Dispose"/>
    public void Dispose() => _machine.Dispose();
}
