using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using RaftKv.Rpc;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The certificates of this process, read from files. Each handshake reads the files again, so new certificates need no
/// restart. While the files cannot be used, the previous certificates stay in force.
/// </summary>
internal sealed partial class TlsCredentials
{
    private readonly object _gate = new();
    private readonly TlsOptions _options;
    private readonly ILogger _logger;
    private string[] _texts;
    private Certificates _certificates;
    private string? _problem;

    /// <summary>Reads the files.</summary>
    /// <exception cref="IOException">A file cannot be read or has no valid certificate or key.</exception>
    public TlsCredentials(TlsOptions options, ILogger logger)
    {
        options.Validate();
        (_options, _logger) = (options, logger);
        try
        {
            _texts = ReadFiles();
            _certificates = Certificates.Parse(options, _texts);
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            throw new IOException($"Cannot use the certificates: {exception.Message}", exception);
        }
    }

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
                    _certificates = Certificates.Parse(_options, texts);
                    _texts = texts;
                    LogReloaded(_logger, _options.CertFile, _certificates.Expiry);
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
        Array.ConvertAll([_options.CaFile, _options.CertFile, _options.KeyFile, _options.ClientCaFile], Read);

    private static string Read(string file) => file.Length == 0 ? "" : File.ReadAllText(file);

    [LoggerMessage(Level = LogLevel.Information, Message = "Uses the new certificate of {File}, valid until {Expiry}")]
    private static partial void LogReloaded(ILogger logger, string file, string expiry);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Cannot use the changed certificates, and continues with the previous ones: {Reason}")]
    private static partial void LogNotReloaded(ILogger logger, string reason);
}

/// <summary>The own certificate and the CAs to trust.</summary>
/// <param name="Own">The own certificate with its chain; <see langword="null"/> for a client without one.</param>
/// <param name="Members">The CA of the nodes.</param>
/// <param name="Clients">The CA of the clients; empty if they need no certificate.</param>
internal sealed record Certificates(
    SslStreamCertificateContext? Own, X509Certificate2Collection Members, X509Certificate2Collection Clients)
{
    /// <summary>When the own certificate expires, in UTC.</summary>
    public string Expiry => $"{Own?.TargetCertificate.NotAfter.ToUniversalTime():u}";

    /// <exception cref="CryptographicException">A text has no valid certificate or key.</exception>
    /// <exception cref="ArgumentException">The texts do not fit together; the message says why.</exception>
    public static Certificates Parse(TlsOptions options, string[] texts)
    {
        var members = Authorities(options.CaFile, texts[0]);
        var clients = Authorities(options.ClientCaFile, texts[3]);
        if (clients.Any(client => IsAmong(members, client)))
            throw new ArgumentException(
                $"{options.CaFile} and {options.ClientCaFile} have the same CA. Use another one for clients, or every "
                + "client could act as a member of the cluster.");
        return new Certificates(texts[1].Length == 0 ? null : ParseOwn(options, texts[1], texts[2]), members, clients);
    }

    /// <summary>Whether a certificate is in a collection.</summary>
    public static bool IsAmong(X509Certificate2Collection certificates, X509Certificate2 certificate) =>
        certificates.Any(each => each.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    private static SslStreamCertificateContext ParseOwn(TlsOptions options, string certificate, string key)
    {
        X509Certificate2 own;
        try
        {
            own = X509Certificate2.CreateFromPem(certificate, key);
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            throw new ArgumentException(
                $"{options.CertFile} and {options.KeyFile} are not a certificate and its private key in PEM format: "
                + exception.Message, exception);
        }

        // Windows cannot use keys that exist in memory only.
        if (OperatingSystem.IsWindows())
            own = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(certificate);
        return SslStreamCertificateContext.Create(own, chain, offline: true);
    }

    private static X509Certificate2Collection Authorities(string file, string text)
    {
        var authorities = new X509Certificate2Collection();
        if (file.Length == 0)
            return authorities;
        authorities.ImportFromPem(text);
        return authorities.Count > 0
            ? authorities
            : throw new ArgumentException($"{file} has no certificate in PEM format.");
    }
}
