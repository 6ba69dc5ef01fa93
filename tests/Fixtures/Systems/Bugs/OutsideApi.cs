using System.Net;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>A retry charges twice at a payment provider. The fix is an idempotency key.</summary>
internal static class OutsideApi
{
    public const string Host = "api.payments.example";

    private const int Orders = 20;

    private static readonly HashSet<string> _keys = [];
    private static readonly List<int> _charges = [];

    public static async Task ChargeAsync()
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(2) };
        for (var order = 1; order <= Orders; order++)
        {
            await RetryAsync(async () =>
            {
                // JSON is sent in chunks, and a text with its length.
                using var request = new HttpRequestMessage(HttpMethod.Post, order % 2 == 0
                    ? $"https://{Host}/v1/charges?currency=eur"
                    : $"http://{Host}/v1/charges?currency=eur");
                request.Content = order % 3 == 0 ? JsonContent.Create(order) : new StringContent($"{order}");
                request.Headers.Add("Idempotency-Key", IsFixed ? $"order-{order}" : $"{Guid.NewGuid()}");
                using var response = await http.SendAsync(request);
                Expect(HttpStatusCode.Created, response.StatusCode, "status");
                Expect(order, await response.Content.ReadFromJsonAsync<int>(), "answer");
            });
            await Task.Delay(500);
        }
    }

    public static async Task<HttpResponseMessage> AnswerAsync(HttpRequestMessage request)
    {
        Expect("/v1/charges?currency=eur", request.RequestUri!.PathAndQuery, "target");
        var order = int.Parse(await request.Content!.ReadAsStringAsync());
        Expect(order % 2 == 0 ? "https" : "http", request.RequestUri.Scheme, "scheme");
        lock (_charges)
        {
            if (_keys.Add(request.Headers.GetValues("Idempotency-Key").Single()))
                _charges.Add(order);
        }

        return new(HttpStatusCode.Created) { Content = JsonContent.Create(order) };
    }

    public static Task RunAsync() => Task.CompletedTask;

    public static Task<(bool, string)> HoldsAsync() =>
        Task.FromResult((_charges.Count == Orders, $"{Orders} orders have {_charges.Count} charges"));
}
