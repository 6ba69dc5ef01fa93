using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using RaftKv.Rpc;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The certificates of this process, read from files. Each handshake reads the files again, so new certificates need no
/// restart. While the files cannot be used, or would cut a node off, the previous certificates stay in force.
/// </summary>
internal sealed partial class TlsCredentials
{
    private readonly object _gate = new();
    private readonly TlsOptions _options;
    private readonly ILogger _logger;
    private readonly bool _isNode;
    private string[] _texts;
    private Certificates _certificates;
    private string? _problem;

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
            _texts = ReadFiles();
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
    public string? Problem => _problem;

    /// <summary>Prepares a handshake with the present certificates. Any thread may call this.</summary>
    public TlsHandshake CreateHandshake() => new(Current());

    /// <summary>The present certificates.</summary>
    public Certificates Current()
    {
        lock (_gate)
        {
            try
            {
                var texts = ReadFiles();
                if (!texts.SequenceEqual(_texts))
                {
                    var next = Certificates.Parse(_options, texts, _isNode);
                    if (_isNode && CertificateFit.WhyWorse(_certificates, next, Hosts, IsForMembers) is { } harm)
                        throw new IOException(harm);
                    _certificates = next;
                    _texts = texts;
                    LogReloaded(_logger, _options.CertFile, _certificates.ValidUntil);
                }

                _problem = null;
            }
            catch (Exception exception) when (IsFailure(exception))
            {
                // Each handshake finds the same problem.
                if (exception.Message != _problem)
                    LogNotReloaded(_logger, exception.Message);
                _problem = exception.Message;
            }

            return _certificates;
        }
    }

    private static bool IsFailure(Exception exception) =>
        exception is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException;

    private string[] ReadFiles() =>
    [
        Read(_options.CaFile), Read(_options.CertFile), Read(_options.KeyFile), Read(_options.ClientCaFile),
        Read(_options.DialCertFile), Read(_options.DialKeyFile),
    ];

    private static string Read(string file) => file.Length == 0 ? "" : File.ReadAllText(file);

    [LoggerMessage(Level = LogLevel.Information, Message = "Uses the new certificate of {File}, valid until {Expiry}")]
    private static partial void LogReloaded(ILogger logger, string file, string expiry);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Cannot use the changed certificates, and continues with the previous ones: {Reason}")]
    private static partial void LogNotReloaded(ILogger logger, string reason);
}
