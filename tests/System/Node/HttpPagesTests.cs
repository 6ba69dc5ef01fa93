using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Etcd.Calls;
using RaftKv.Node.Http;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Valid and invalid requests to the HTTP port.</summary>
public sealed class HttpPagesTests : IAsyncLifetime
{
    private static readonly Dictionary<string, Func<string, Task<Page>>> _pages = new()
    {
        ["/good"] = _ => Task.FromResult(new Page(Page.PlainText, "good\n")),
        ["/bad"] = _ => throw new InvalidDataException("the page is broken"),
    };

    private readonly IPEndPoint _address = new(IPAddress.Loopback, LoopbackPorts.First(1));
    private HttpPages? _http;

    public async ValueTask InitializeAsync() =>
        _http = await HttpPages.StartAsync(_address, _pages, NullLogger.Instance);

    public ValueTask DisposeAsync()
    {
        _http!.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("GET /good HTTP/1.1\r\nHost: a\r\n\r\n", "200")]
    [InlineData("HEAD /good HTTP/1.1\r\nHost: a\r\n\r\n", "200")]
    [InlineData("GET /bad HTTP/1.1\r\nHost: a\r\n\r\n", "500")]
    [InlineData("GET /other HTTP/1.1\r\nHost: a\r\n\r\n", "404")]
    [InlineData("POST /good HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n", "405")]
    [InlineData("GET /good HTTP/1.1\r\n\r\n", "400")]
    [InlineData("GET /good HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n", "400")]
    [InlineData("GET /../../etc/passwd HTTP/1.1\r\nHost: a\r\n\r\n", "404")]
    [InlineData("GET /good HTTP/9.9\r\nHost: a\r\n\r\n", "505")]
    [InlineData("\0\u0001\u0002\r\n\r\n", "400")]
    public async Task Each_HTTP_request_gets_its_own_response(string request, string status)
    {
        Assert.StartsWith($"HTTP/1.1 {status} ", await SendAsync(request), StringComparison.Ordinal);
        await StillServesAsync();
    }

    [Fact]
    public async Task HTTP_requests_that_are_too_large_are_refused()
    {
        var filler = new string('a', 100_000);
        Assert.StartsWith("HTTP/1.1 414 ", await SendAsync($"GET /{filler} HTTP/1.1\r\n"), StringComparison.Ordinal);
        Assert.StartsWith(
            "HTTP/1.1 431 ", await SendAsync($"GET /good HTTP/1.1\r\nA: {filler}\r\n"), StringComparison.Ordinal);
        await StillServesAsync();
    }

    [Fact]
    public async Task An_unfinished_HTTP_request_times_out()
    {
        Assert.StartsWith("HTTP/1.1 408 ", await SendAsync("GET /good HTTP/1.1\r\nHost:"), StringComparison.Ordinal);
        await StillServesAsync();
    }

    [Fact]
    public async Task Idle_connections_make_room_for_new_ones()
    {
        var idle = new List<TcpClient>();
        try
        {
            for (var i = 0; i < 100; i++)
            {
                idle.Add(new TcpClient());
                await idle[^1].ConnectAsync(_address);
            }

            await StillServesAsync();
            await Eventually.HoldsAsync("most are closed", () => idle.Count(client => IsClosed(client.Client)) >= 68);
            Assert.InRange(idle.Count(client => IsClosed(client.Client)), 68, 69);
        }
        finally
        {
            idle.ForEach(client => client.Dispose());
        }
    }

    [Fact]
    public async Task An_address_in_use_is_reported()
    {
        var failure = await Assert.ThrowsAsync<IOException>(
            () => HttpPages.StartAsync(_address, _pages, NullLogger.Instance));
        var inUse = new SocketException((int)SocketError.AddressAlreadyInUse).Message;
        Assert.Equal(
            $"Cannot listen at {_address} for HTTP: {inUse}. Give another --http-port, or with etcd's flags other "
                + "--listen-metrics-urls.",
            failure.Message);
    }

    private static bool IsClosed(Socket socket) => socket.Poll(0, SelectMode.SelectRead) && socket.Available == 0;

    private async Task StillServesAsync() => Assert.EndsWith(
        "\r\n\r\ngood\n", await SendAsync("GET /good HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"),
        StringComparison.Ordinal);

    /// <summary>Sends bytes, and reads until the server closes the connection or has answered.</summary>
    private async Task<string> SendAsync(string request)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(_address);
        var stream = client.GetStream();
        try
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(request));
        }
        catch (IOException)
        {
            // The server refused the request before it was complete. The answer has arrived.
        }

        var answer = new StringBuilder();
        var buffer = new byte[4096];
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!IsWhole($"{answer}") && await stream.ReadAsync(buffer, limit.Token) is > 0 and var read)
            answer.Append(Encoding.Latin1.GetString(buffer, 0, read));
        return $"{answer}";
    }

    private static bool IsWhole(string answer) =>
        answer.Contains("\r\n\r\n", StringComparison.Ordinal) && !answer.Contains("Connection: close");
}
