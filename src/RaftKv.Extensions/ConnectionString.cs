using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Client;
using RaftKv.Hosting.Sockets;
using RaftKv.Rpc;

namespace RaftKv.Extensions;

/// <summary>Reads the options of a Clerk. No error repeats a value, which may be a secret by mistake.</summary>
internal sealed partial class ConnectionString
{
    private const string Example = "Endpoints=10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001";

    private static readonly string[] _keywords =
    [
        nameof(ClerkOptions.Endpoints), nameof(ClerkOptions.ClusterId), nameof(TlsOptions.CaFile),
        nameof(TlsOptions.CertFile), nameof(TlsOptions.KeyFile), nameof(ClerkOptions.AttemptTimeout),
        nameof(ClerkOptions.OperationTimeout),
    ];

    private readonly DbConnectionStringBuilder _parts = [];
    private readonly string _name;

    private ConnectionString(string name, string? text)
    {
        _name = name;
        if (string.IsNullOrWhiteSpace(text))
            throw Wrong($"is not set. Give it a value such as {Example}");
        // The parser would drop it, and a placeholder that nobody has filled must not turn TLS off.
        if (EmptyFile().Match(text) is { Success: true } empty)
            throw Wrong($"has an empty {empty.Groups[1]}");
        try
        {
            // The first part may leave out its keyword.
            _parts.ConnectionString = text.Split(';')[0].Contains('=') ? text : $"Endpoints={text}";
        }
        catch (ArgumentException)
        {
            throw Wrong($"must have the form Keyword=value;Keyword=value, such as {Example}");
        }

        if (_parts.Keys.Cast<string>().Except(_keywords, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } key)
        {
            var named = key.All(letter => char.IsAsciiLetter(letter) || letter == ' ') ? $" '{key}'" : "";
            throw Wrong($"has an unknown keyword{named}. It may have {string.Join(", ", _keywords)}");
        }
    }

    /// <exception cref="InvalidOperationException">The text is missing or wrong.</exception>
    public static ClerkOptions Parse(string name, string? text) => new ConnectionString(name, text).ToOptions();

    [GeneratedRegex("""(?:^|;)\s*((?:Ca|Cert|Key)File)\s*=[\s"']*(?:;|$)""", RegexOptions.IgnoreCase)]
    private static partial Regex EmptyFile();

    private static bool IsAddress(string endpoint)
    {
        try
        {
            return Uri.CheckHostName(HostPort.ParseRemote(endpoint).Host) != UriHostNameType.Unknown;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private ClerkOptions ToOptions()
    {
        var options = RaftKvClient.Options(
            Text(nameof(ClerkOptions.Endpoints)) ?? "",
            Text(nameof(ClerkOptions.ClusterId)) ?? RaftKvClient.DefaultClusterId);
        if (options.Endpoints.Count == 0 || !options.Endpoints.All(IsAddress))
            throw Wrong($"needs Endpoints of the form host:port, such as {Example}");
        return options with
        {
            Endpoints = [.. options.Endpoints.Distinct()],
            AttemptTimeout = Time(nameof(ClerkOptions.AttemptTimeout)) ?? options.AttemptTimeout,
            OperationTimeout = Time(nameof(ClerkOptions.OperationTimeout)) ?? options.OperationTimeout,
            Tls = Tls(),
        };
    }

    private TlsOptions? Tls() =>
        (Path(nameof(TlsOptions.CaFile)), Path(nameof(TlsOptions.CertFile)), Path(nameof(TlsOptions.KeyFile))) switch
        {
            (null, null, null) => null,
            (null, _, _) => throw Wrong("needs a CaFile beside CertFile and KeyFile"),
            (var ca, null, null) => new TlsOptions { CaFile = ca },
            (var ca, { } cert, { } key) => new TlsOptions { CaFile = ca, CertFile = cert, KeyFile = key },
            _ => throw Wrong("needs both CertFile and KeyFile, or neither"),
        };

    private string? Text(string keyword) =>
        _parts.TryGetValue(keyword, out var value) && value is string { Length: > 0 } text ? text : null;

    private string? Path(string keyword) => Text(keyword) is var path && (path is null || File.Exists(path))
        ? path
        : throw Wrong($"has a {keyword} that is not the path of a file");

    // Without its colons, "30" would mean 30 days.
    private TimeSpan? Time(string keyword) => Text(keyword) is not { } text ? null
        : text.Count(':') == 2 && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var time) && time.Ticks > 0
            ? time
            : throw Wrong($"needs a positive {keyword} of the form 00:00:30");

    private InvalidOperationException Wrong(string problem) => new($"The setting ConnectionStrings:{_name} {problem}.");
}
