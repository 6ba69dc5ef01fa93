using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Sockets;
using RaftKv.Server;

namespace RaftKv.Node.Startup;

/// <summary>
/// Reads a node's certificates regularly, and logs a warning each day when one is about to expire. It runs outside the
/// loop, which must not wait for files.
/// </summary>
internal sealed class CertificateWatch : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(5);
    private readonly TlsCredentials _credentials;
    private readonly ILogger _log;
    private readonly ITimer _timer;
    private string? _logged;

    public CertificateWatch(TlsCredentials credentials, ILogger log)
    {
        (_credentials, _log) = (credentials, log);
        Read();
        _timer = TimeProvider.System.CreateTimer(_ => Read(), null, _interval, _interval);
    }

    /// <summary>The first certificate to expire. Any thread may read it.</summary>
    public CertificateExpiry? Expiry { get; private set; }

    /// <summary>Stops watching.</summary>
    public void Dispose() => _timer.Dispose();

    private void Read()
    {
        if (_credentials.Current().FirstExpiry is not var (file, at))
            return;
        var (expiry, now) = (new CertificateExpiry(file, at), DateTimeOffset.UtcNow);
        Expiry = expiry;
        var fault = expiry.Fault(now);
        var message = fault ?? expiry.Warning(now);
        if (Interlocked.Exchange(ref _logged, message) != message && message is not null)
            NodeLog.Certificate(_log, fault is null ? LogLevel.Warning : LogLevel.Error, message);
    }
}
