using Microsoft.Extensions.Logging;
using RaftKv.Server;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// Reads a node's certificates regularly, and logs a warning each day when one is about to expire. It also notes
/// whether others would refuse the certificate. It runs outside the loop, which must not wait for files.
/// </summary>
internal sealed partial class CertificateMonitor : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(5);
    private readonly TlsCredentials _credentials;
    private readonly ILogger _log;
    private readonly ITimer _timer;
    private readonly string _file;
    private string? _logged;
    private string? _asServer;
    private string? _asMember;

    public CertificateMonitor(TlsCredentials credentials, string file, IReadOnlyList<string> hosts, ILogger log)
    {
        (_credentials, _file, _log) = (credentials, file, log);
        credentials.Hosts = hosts;
        Read();
        _timer = TimeProvider.System.CreateTimer(_ => Read(), null, _interval, _interval);
    }

    /// <summary>The first certificate to expire. Any thread may read it.</summary>
    public CertificateExpiry? Expiry { get; private set; }

    /// <summary>Says that the next start would meet files that the node refuses now. Any thread may read it.</summary>
    public string? Warning => _credentials.Problem is { } problem
        ? $"the node goes on with its previous certificates; correct the files before it restarts: {problem}"
        : null;

    /// <summary>Why others refuse the certificate; <see langword="null"/> if it fits. Any thread may ask.</summary>
    /// <param name="hasPeers">Whether the cluster has other members.</param>
    public string? Fault(bool hasPeers) => (_asServer ?? (hasPeers ? _asMember : null)) is { } reason
        ? $"the certificate in {_file} {reason}; replace the file, which needs no restart"
        : null;

    /// <summary>Logs the <see cref="Fault"/>, if there is one. The node itself sees only closed connections.</summary>
    public void WarnIfUnfit(bool hasPeers)
    {
        if (Fault(hasPeers) is { } fault)
            LogUnfit(_log, fault);
    }

    /// <summary>Checks the certificate for another host from now on.</summary>
    public void Expect(string host)
    {
        _credentials.Hosts = [host];
        _timer.Change(TimeSpan.Zero, _interval);
    }

    /// <summary>Stops watching.</summary>
    public void Dispose() => _timer.Dispose();

    [LoggerMessage(EventId = 20, EventName = "Certificate", Message = "{Expiry}")]
    private static partial void LogExpiry(ILogger logger, LogLevel level, string expiry);

    [LoggerMessage(LogLevel.Warning, "Others refuse this node: {Fault}")]
    private static partial void LogUnfit(ILogger logger, string fault);

    private void Read()
    {
        var current = _credentials.Current();
        _asServer = _credentials.Hosts.Select(host => CertificateFit.AsServer(current, host))
            .FirstOrDefault(problem => problem is not null);
        _asMember = CertificateFit.AsMember(current);
        var now = DateTimeOffset.UtcNow;
        if (CertificateExpiry.MostUrgent(current.Ends, now) is not { } expiry)
            return;
        Expiry = expiry;
        var fault = expiry.Fault(now);
        var message = fault ?? expiry.Warning(now);
        if (Interlocked.Exchange(ref _logged, message) != message && message is not null)
            LogExpiry(_log, fault is null ? LogLevel.Warning : LogLevel.Error, message);
    }
}
