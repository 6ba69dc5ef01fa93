namespace RaftKv.Node.Startup;

/// <summary>
/// Passes requests to the collector of traces, and remembers how the last one has ended. The library reports that only
/// to an event source, which the native program lacks.
/// </summary>
/// <param name="client">The library's own client, which has the certificates and the timeout.</param>
internal sealed class TraceRequests(HttpClient client) : HttpMessageHandler
{
    /// <summary>How the last request has ended. It has only codes, because a text might quote a header.</summary>
    public string Outcome { get; private set; } = "no request could be made. Check the headers for the collector";

    /// <summary>Creates the client for the exporter.</summary>
    public HttpClient CreateClient() => new(this, disposeHandler: false) { Timeout = client.Timeout };

    // The exporter has a thread of its own.
    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using var copy = Copy(request);
        try
        {
            var response = await client.SendAsync(copy, cancellationToken);
            Outcome = $"the collector answers with {StatusOf(response)}";
            return response;
        }
        catch (HttpRequestException failure)
        {
            Outcome = $"the request fails with {failure.HttpRequestError}";
            throw;
        }
        catch (OperationCanceledException)
        {
            Outcome = "the collector does not answer in time";
            throw;
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            client.Dispose();
        base.Dispose(disposing);
    }

    /// <summary>A client refuses a request that has passed another client.</summary>
    private static HttpRequestMessage Copy(HttpRequestMessage request)
    {
        var copy = new HttpRequestMessage(request.Method, request.RequestUri)
        {
            Content = request.Content,
            Version = request.Version,
            VersionPolicy = request.VersionPolicy,
        };
        foreach (var (name, values) in request.Headers.NonValidated)
            copy.Headers.TryAddWithoutValidation(name, values);
        return copy;
    }

    private static string StatusOf(HttpResponseMessage response)
    {
        var headers = response.TrailingHeaders.Contains("grpc-status") ? response.TrailingHeaders : response.Headers;
        return headers.TryGetValues("grpc-status", out var values) && int.TryParse(values.First(), out var status)
            ? $"gRPC status {status}"
            : $"HTTP status {(int)response.StatusCode}";
    }
}
