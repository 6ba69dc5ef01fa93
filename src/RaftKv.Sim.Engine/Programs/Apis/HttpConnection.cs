using System.Globalization;
using System.Net;
using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>The server's side of a connection with HTTP/1.1.</summary>
/// <param name="stream">The connection.</param>
/// <param name="scheme">http or https.</param>
internal sealed class HttpConnection(Stream stream, string scheme)
{
    private const int LongestLine = 64 * 1024;
    private const int LargestBody = 256 * 1024 * 1024;

    private readonly byte[] _buffer = new byte[8192];
    private ReadOnlyMemory<byte> _unread;

    /// <returns>The next request; null if the client has closed the connection.</returns>
    /// <exception cref="FormatException">The bytes are no request.</exception>
    /// <exception cref="IOException">The connection has ended within a request.</exception>
    public async Task<HttpRequestMessage?> ReadAsync()
    {
        if (!await FillAsync())
            return null;
        var words = (await ReadLineAsync()).Split(' ');
        if (words is not [not "" and var method, ['/', ..] target, "HTTP/1.1" or "HTTP/1.0"])
            throw new FormatException("This is no request of HTTP/1.1.");
        var request = new HttpRequestMessage { Method = new HttpMethod(method) };
        var ofContent = new List<(string Name, string Value)>();
        while (await ReadLineAsync() is not "" and var line)
        {
            if (line.Split(':', 2, StringSplitOptions.TrimEntries) is not [var name, var value])
                throw new FormatException("A header has no colon.");
            if (!request.Headers.TryAddWithoutValidation(name, value))
                ofContent.Add((name, value));
        }

        request.RequestUri = new Uri($"{scheme}://{request.Headers.Host}{target}");
        if (request.Headers.ExpectContinue == true)
            await stream.WriteAsync("HTTP/1.1 100 Continue\r\n\r\n"u8.ToArray());
        var length = ofContent.Find(header => IsNamed(header.Name, "Content-Length")).Value ?? "0";
        var body = new MemoryStream();
        if (request.Headers.TransferEncodingChunked == true)
            await ReadChunksAsync(body);
        else
            await ReadBytesAsync(body, Length(length, NumberStyles.None));
        request.Content = new ByteArrayContent(body.ToArray());
        foreach (var (name, value) in ofContent)
            request.Content.Headers.TryAddWithoutValidation(name, value);
        return request;
    }

    /// <returns>Whether the connection stays open.</returns>
    public async Task<bool> WriteAsync(HttpRequestMessage request, HttpResponseMessage response)
    {
        var body = await response.Content.ReadAsByteArrayAsync();
        var hasBody = response.StatusCode is not (HttpStatusCode.NoContent or HttpStatusCode.NotModified);
        List<string> lines = [$"HTTP/1.1 {(int)response.StatusCode} {response.ReasonPhrase}"];
        foreach (var (name, values) in response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated))
        {
            if (IsNamed(name, "Set-Cookie"))
                lines.AddRange(values.Select(value => $"{name}: {value}"));
            else if (!IsNamed(name, "Content-Length") && !IsNamed(name, "Transfer-Encoding"))
                lines.Add($"{name}: {values}");
        }

        if (hasBody)
            lines.Add($"Content-Length: {body.Length}");
        var head = Encoding.Latin1.GetBytes(string.Join("\r\n", lines) + "\r\n\r\n");
        await stream.WriteAsync(hasBody && request.Method != HttpMethod.Head ? [.. head, .. body] : head);
        return request.Headers.ConnectionClose != true && response.Headers.ConnectionClose != true;
    }

    private static bool IsNamed(string header, string name) => header.Equals(name, StringComparison.OrdinalIgnoreCase);

    private static int Length(string text, NumberStyles style) =>
        int.TryParse(text, style, CultureInfo.InvariantCulture, out var length) && length is >= 0 and <= LargestBody
            ? length
            : throw new FormatException($"'{text}' is no length of a body.");

    private async Task ReadChunksAsync(MemoryStream body)
    {
        while (Length((await ReadLineAsync()).Split(';')[0], NumberStyles.HexNumber) is > 0 and var length)
        {
            await ReadBytesAsync(body, length);
            await ReadLineAsync();
        }

        // Trailers follow, and then an empty line.
        while (await ReadLineAsync() is not "")
        {
        }
    }

    private async Task ReadBytesAsync(MemoryStream body, int count)
    {
        while (count > 0)
        {
            if (!await FillAsync())
                throw new EndOfStreamException();
            var taken = Math.Min(count, _unread.Length);
            body.Write(_unread.Span[..taken]);
            _unread = _unread[taken..];
            count -= taken;
        }
    }

    private async Task<string> ReadLineAsync()
    {
        var line = "";
        while (!line.EndsWith('\n'))
        {
            if (line.Length > LongestLine)
                throw new FormatException($"A line is longer than {LongestLine} bytes.");
            if (!await FillAsync())
                throw new EndOfStreamException();
            var end = _unread.Span.IndexOf((byte)'\n');
            var taken = end < 0 ? _unread.Length : end + 1;
            line += Encoding.Latin1.GetString(_unread.Span[..taken]);
            _unread = _unread[taken..];
        }

        return line.TrimEnd('\r', '\n');
    }

    /// <returns>False at the end of the connection.</returns>
    private async Task<bool> FillAsync()
    {
        if (_unread.IsEmpty)
            _unread = _buffer.AsMemory(0, await stream.ReadAsync(_buffer));
        return !_unread.IsEmpty;
    }
}
