using System.Net;
using System.Net.NetworkInformation;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Play;
using Xunit;

namespace RaftKv.SystemTests.Sim.Play;

/// <summary>The server of <c>play</c> obeys only its own page, and survives bad requests.</summary>
public sealed class PlayServerTests : IDisposable
{
    private readonly PlayServer _server = PlayServer.Listen(new PlayApi(Playground.Empty), port: 0);
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Uri _address;

    public PlayServerTests()
    {
        _address = new Uri(_server.Address);
        _ = Task.Run(_server.ServeAsync);
    }

    private string OwnOrigin => _address.GetLeftPart(UriPartial.Authority);

    public void Dispose()
    {
        _client.Dispose();
        _server.Dispose();
    }

    [Fact]
    public void It_listens_on_loopback_only()
    {
        var listeners = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();

        Assert.Contains(new IPEndPoint(IPAddress.Loopback, _address.Port), listeners);
        Assert.DoesNotContain(listeners, each => each.Port == _address.Port && !IPAddress.IsLoopback(each.Address));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("null")]
    [InlineData("http://other.invalid")]
    [InlineData("http://127.0.0.1")]
    public async Task A_command_of_another_origin_is_refused(string? origin) =>
        Assert.Equal(HttpStatusCode.Forbidden, (await PostAsync("run", "{}", origin)).Status);

    [Theory]
    [InlineData("/run")]
    [InlineData("/00000000000000000000000000000000/run")]
    public async Task A_command_without_the_token_is_refused(string path) =>
        Assert.Equal(HttpStatusCode.Forbidden, (await PostAsync(path, "{}", OwnOrigin)).Status);

    [Fact]
    public async Task The_page_is_not_served_without_the_token()
    {
        using var response = await _client.GetAsync(new Uri(_address, "/"));

        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
    }

    [Fact]
    public async Task A_command_for_another_host_is_refused()
    {
        var (status, _) = await PostAsync("run", "{}", OwnOrigin, host: $"other.invalid:{_address.Port}");

        // The listener may refuse it before the server sees it.
        Assert.Contains(status, new[] { HttpStatusCode.Forbidden, HttpStatusCode.NotFound, HttpStatusCode.BadRequest });
    }

    [Theory]
    [InlineData("{", "malformed")]
    [InlineData("null", "malformed")]
    [InlineData("""{"lesson":"none"}""", "no lesson 'none'")]
    [InlineData("""{"actions":[],"duration":700000000}""", "A run lasts")]
    [InlineData("""{"actions":[null],"duration":1000}""", "An action is null")]
    [InlineData("""{"actions":[{"kind":"Explode"}],"duration":1000}""", "malformed")]
    [InlineData("""{"actions":[{"kind":"Heal","at":-1}],"duration":1000}""", "out of range")]
    [InlineData("""{"actions":[{"kind":"Heal","at":"soon"}],"duration":1000}""", "malformed")]
    [InlineData("""{"actions":[{"kind":"Heal","at":1000}],"duration":1000}""", "Go back to act")]
    [InlineData("""{"actions":[{"kind":"Write","key":"x"}],"duration":1000}""", "A value needs")]
    [InlineData("""{"actions":[{"kind":"Read","key":"\ud800"}],"duration":1000}""", "malformed")]
    public async Task A_bad_command_is_told_why_and_the_next_one_works(string body, string reason)
    {
        var (status, text) = await PostAsync("run", body, OwnOrigin);

        Assert.Equal(HttpStatusCode.BadRequest, status);
        Assert.Contains(reason, text, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await PostAsync("run", "{}", OwnOrigin)).Status);
    }

    [Fact]
    public void A_port_that_is_in_use_is_named()
    {
        using var taken = new System.Net.Sockets.TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        using var error = new StringWriter();

        Assert.Equal(2, SimCommandLine.Run(["play", "--port", $"{port}"], TextWriter.Null, error));
        Assert.StartsWith($"Cannot listen on 127.0.0.1:{port}", $"{error}", StringComparison.Ordinal);
    }

    private async Task<(HttpStatusCode Status, string Text)> PostAsync(
        string path, string body, string? origin, string? host = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(_address, path));
        request.Content = new StringContent(body);
        request.Headers.Host = host;
        if (origin is not null)
            request.Headers.Add("Origin", origin);
        using var response = await _client.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
