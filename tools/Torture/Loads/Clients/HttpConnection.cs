using System.Text;
using System.Text.RegularExpressions;
using Google.Protobuf;

namespace RaftKv.Torture.Loads;

/// <summary>Makes one call in JSON, or gets one page, by HTTP/1.1. The member then closes the connection.</summary>
internal sealed partial class HttpConnection : LoadConnection
{
    /// <summary>Enough for the headers at the beginning of a response, and for an error at its end.</summary>
    private const int KeptBytes = 600;

    private readonly Target _target;
    private byte[] _head = [];
    private byte[] _tail = [];

    public HttpConnection(Target target, Behaviour behaviour, Answers answers)
        : base(target.Port, behaviour, answers)
    {
        _target = target;
        IsOpen = true;
    }

    [GeneratedRegex("\"message\":\"([^\"]*)\"")]
    private static partial Regex Error { get; }

    protected override void Write(IReadOnlyList<IMessage> requests)
    {
        var isPage = _target.Transport == Transport.Page;
        var json = isPage ? "" : string.Concat(requests.Select(each => JsonFormatter.Default.Format(each)));
        var body = Encoding.UTF8.GetBytes(json);
        var login = _target.Token is { } token ? $"Authorization: {token}\r\n" : "";
        Queue(Encoding.ASCII.GetBytes(
            $"{(isPage ? "GET" : "POST")} {_target.Path} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n{login}"
            + $"Content-Length: {body.Length}\r\n\r\n"));
        Queue(body);
    }

    protected override void Parse(ReadOnlySpan<byte> bytes)
    {
        Answers.Bytes += bytes.Length;
        if (_head.Length < KeptBytes)
            _head = [.. _head, .. bytes[..Math.Min(bytes.Length, KeptBytes)]];
        _tail = [.. Last(_tail), .. Last(bytes)];

        static ReadOnlySpan<byte> Last(ReadOnlySpan<byte> all) => all[Math.Max(0, all.Length - KeptBytes)..];
    }

    protected override string EndAtClose()
    {
        var head = Encoding.UTF8.GetString(_head);
        var tail = Encoding.UTF8.GetString(_tail);
        var isChunked = head.Contains("Transfer-Encoding: chunked", StringComparison.OrdinalIgnoreCase);
        if (head.Length == 0 || (isChunked && !tail.EndsWith("\r\n0\r\n\r\n", StringComparison.Ordinal)))
            return Answers.Cut;
        if (Error.Match(tail) is { Success: true } error)
            return error.Groups[1].Value;
        return head.StartsWith("HTTP/1.1 200", StringComparison.Ordinal) ? Answers.Ok : head.Split('\r')[0];
    }
}
