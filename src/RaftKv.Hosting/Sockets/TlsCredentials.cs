using System.Diagnostics;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Threading;
using RaftKv.Rpc;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The certificates of this process, read from files. Each handshake reads the files again, so new certificates need no
/// restart. While the files cannot be used, or would cut a node off, the previous certificates stay in force.
/// </summary>
internal sealed partial class TlsCredentials
{
    private const string Hanging = "the disk with their files does not answer";

    /// <summary>For so long, the files are not judged again, and a check of a connection does not read them.</summary>
    private static readonly TimeSpan _fresh = TimeSpan.FromSeconds(2);

    /// <summary>How long the first handshake waits for files that hang. Later ones do not wait.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    private readonly object _gate = new();

    // Not the pool: the handshakes that wait at the gate may have all its threads.
    private readonly SpareThread _reader = new("certificates");
    private readonly TlsOptions _options;
    private readonly ILogger _logger;
    private readonly bool _isNode;
    private TlsTexts _texts;
    private volatile Certificates _certificates;
    private string? _problem;
    private (TlsTexts Texts, long At)? _refused;
    private long _readAt;

    // Only this task changes the certificates, and only one runs at a time.
    private volatile Task _reading = Task.CompletedTask;
    private volatile bool _isLate;

    // When the CA files were last seen to change.
    private long _authoritiesChangedAt = Stopwatch.GetTimestamp();
    private (string, string)? _authorities;

    /// <summary>Reads the files.</summary>
    /// <exception cref="IOException">
    /// A file cannot be read or has no valid certificate or key, or the files leave in doubt who is a member.
    /// </exception>
    public TlsCredentials(TlsOptions options, ILogger logger, bool isNode = false)
    {
        options.Validate();
        (_options, _logger, _isNode) = (options, logger, isNode);
        try
        {
            _texts = TlsTexts.Read(options);
            _certificates = Certificates.Parse(options, _texts, isNode);
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            throw new IOException($"Cannot use the certificates: {exception.Message}", exception);
        }
    }

    /// <summary>The hosts at which others dial the node. A new certificate must go on naming them.</summary>
    public IReadOnlyList<string> Hosts { get; set; } = [];

    /// <summary>Whether members see the certificate. Then a new one must go on fitting the CA file.</summary>
    public bool IsForMembers { get; set; }

    /// <summary>Why the files are not in force; <see langword="null"/> if they are. Any thread may read it.</summary>
    public string? Problem => _isLate && !_reading.IsCompleted ? Hanging : _problem;

    /// <summary>Whether these are the certificates of a node.</summary>
    public bool IsNode => _isNode;

    /// <summary>How long an authority must be absent from unchanged files. A file may be written in steps.</summary>
    public TimeSpan Grace { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Prepares a handshake at a port at which every caller is a client. Any thread may call this.</summary>
    public CheckedTlsOptions ForClientPort() => CreateHandshake().ServerOptions(peer =>
    {
        if (Stopwatch.GetElapsedTime(Volatile.Read(ref _readAt)) > _fresh)
            Current();
        return WhyRevoked(peer, isClient: true);
    });

    /// <summary>Why a connection must end, by the files as they were last read. Any thread may call this.</summary>
    /// <param name="peer">The other side.</param>
    /// <param name="isClient">Whether it is a client. Members often share a certificate, and so its end.</param>
    public string? WhyRevoked(TlsPeer peer, bool isClient) => peer.Certificate switch
    {
        { } shown when isClient && shown.Until < DateTimeOffset.UtcNow =>
            $"the peer's certificate ({shown.Subject}) has expired",
        { } shown when !_certificates.Anchors.Contains(shown.Authority)
            && Stopwatch.GetElapsedTime(Volatile.Read(ref _authoritiesChangedAt)) >= Grace =>
            $"the issuer of the peer's certificate ({shown.Subject}) is no longer among the trusted CAs",
        _ => null,
    };

    /// <summary>Whether a dialled connection rests on a certificate or an authority that the files have lost.</summary>
    public bool IsOutdated(TlsHandshake handshake) => handshake.Certificates.DialText != _certificates.DialText
        || (handshake.Peer.Certificate is { } shown && !_certificates.Anchors.Contains(shown.Authority));

    /// <summary>Prepares a handshake with the present certificates. Any thread may call this.</summary>
    public TlsHandshake CreateHandshake() => new(Current());

    /// <summary>The present certificates. While their files hang, they are those that were last read.</summary>
    public Certificates Current()
    {
        lock (_gate)
        {
            Volatile.Write(ref _readAt, Stopwatch.GetTimestamp());
            if (!_reading.IsCompleted)
                return _certificates;
            _isLate = false;
            _reading = _reader.Run(ReadFiles);
            _isLate = !_reading.Wait(_patience);
            if (_isLate)
                LogNotReloaded(_logger, Hanging);
            return _certificates;
        }
    }

    /// <summary>Whether an exception says that a file cannot be used.</summary>
    public static bool IsFailure(Exception exception) =>
        exception is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException;

    private void ReadFiles()
    {
        try
        {
            Reload(TlsTexts.Read(_options));
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            // Each handshake finds the same problem.
            if (exception.Message != _problem)
                LogNotReloaded(_logger, exception.Message);
            _problem = exception.Message;
        }
    }

    private void Reload(TlsTexts texts)
    {
        if (_authorities != texts.Authorities)
            Volatile.Write(ref _authoritiesChangedAt, Stopwatch.GetTimestamp());
        _authorities = texts.Authorities;
        if (_refused is var (same, at) && texts == same && Stopwatch.GetElapsedTime(at) < _fresh)
            return;
        try
        {
            Use(texts);
            (_problem, _refused) = (null, null);
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            _refused = (texts, Stopwatch.GetTimestamp());
            // A mistake in another file must not keep a removed authority in force.
            if (_isNode && !TryUse(_texts with { Ca = texts.Ca, ClientCa = texts.ClientCa }))
                TryUse(_texts with { ClientCa = texts.ClientCa });
            throw;
        }
    }

    private bool TryUse(TlsTexts texts)
    {
        try
        {
            Use(texts);
            return true;
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            return false;
        }
    }

    private void Use(TlsTexts texts)
    {
        if (texts == _texts)
            return;
        var next = Certificates.Parse(_options, texts, _isNode);
        if (_isNode && CertificateFit.WhyWorse(_certificates, next, Hosts, IsForMembers) is { } harm)
            throw new IOException(harm);
        // The authorities in force may change later than their files.
        if (texts.Authorities != _texts.Authorities)
            Volatile.Write(ref _authoritiesChangedAt, Stopwatch.GetTimestamp());
        if ((texts.Cert, texts.DialCert) == (_texts.Cert, _texts.DialCert))
            LogNewAuthorities(_logger);
        else
            LogReloaded(_logger, _options.CertFile, next.ValidUntil);
        (_certificates, _texts) = (next, texts);
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "Uses the new certificate of {File}, valid until {Expiry}")]
    private static partial void LogReloaded(ILogger logger, string file, string expiry);

    [LoggerMessage(Level = LogLevel.Information, Message = "Uses the changed authorities")]
    private static partial void LogNewAuthorities(ILogger logger);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Cannot use the changed certificates, and continues with the previous ones: {Reason}")]
    private static partial void LogNotReloaded(ILogger logger, string reason);
}
