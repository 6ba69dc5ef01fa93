using System.Collections.Concurrent;
using Stripe;

namespace RaftKv.Packages;

/// <summary>A customer of Stripe, and the books of its mock.</summary>
internal static class Payments
{
    private static readonly ConcurrentDictionary<string, string> _chargesByKey = [];

    private static StripeClient Client => field ??= new("sk_test_dummy", apiBase: $"{MockApi.Url}/stripe");

    public static async Task<string> ChargeAsync(int order, string? key)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        var options = new ChargeCreateOptions { Amount = 100, Currency = "eur", Description = $"order-{order}" };
        var charge = await Client.V1.Charges.CreateAsync(options, new() { IdempotencyKey = key }, timeout.Token);
        if (charge.AmountCaptured != options.Amount)
            throw new InvalidDataException($"order {order} was charged {charge.AmountCaptured / options.Amount} times");
        return charge.Id;
    }

    /// <summary>Stripe.net makes up a key for its own retries. That key does not cover a retry by its caller.</summary>
    public static async Task<string> ChargeOrdersAsync(bool hasKeys)
    {
        var charges = new List<string>();
        while (charges.Count < 40)
        {
            var order = charges.Count + 1;
            try
            {
                charges.Add(await ChargeAsync(order, hasKeys ? $"order-{order}" : null));
            }
            catch (Exception problem) when (problem is HttpRequestException or OperationCanceledException)
            {
                Console.WriteLine($"order {order} has no answer");
            }

            await Task.Delay(500);
        }

        return charges[^1];
    }

    /// <summary>Books a charge once for each key, and answers with the sum that its order has cost.</summary>
    public static string Book(string request, string key)
    {
        _chargesByKey.TryAdd(key, request);
        var sum = 100 * _chargesByKey.Values.Count(other => other == request);
        return $$"""{ "id": "{{MockApi.Word}}", "object": "charge", "amount_captured": {{sum}} }""";
    }
}
