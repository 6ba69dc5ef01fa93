using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace RaftKv.Programs;

/// <summary>A minimal web service, and its client with <see cref="HttpClient"/>.</summary>
internal static class OrderService
{
    private sealed record Order(string Id, int Amount);

    public static async Task ServeAsync()
    {
        var builder = WebApplication.CreateBuilder();
        builder.WebHost.UseUrls("http://*:8080");
        var app = builder.Build();
        var orders = new List<Order>();
        app.MapPost("/orders", (Order order) =>
        {
            // Kestrel logs this exception with its stack and the id of the connection.
            ArgumentOutOfRangeException.ThrowIfEqual(order.Amount % 50, 13);
            lock (orders)
                orders.Add(order);
            return Results.Created($"/orders/{order.Id}", order);
        });
        app.MapGet("/orders", () => orders);
        await app.RunAsync();
    }

    public static async Task<int> OrderAsync(int nodes)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(1) };
        var answered = 0;
        for (var i = 0; i < 200; i++)
        {
            try
            {
                var answer = await http.PostAsJsonAsync(
                    $"http://node{1 + (i % nodes)}:8080/orders", new Order($"order{i}", i));
                answer.EnsureSuccessStatusCode();
                answered++;
            }
            catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
            {
                Console.WriteLine(problem.Message);
            }

            await Task.Delay(20);
        }

        Console.WriteLine($"{answered} orders are placed");
        return answered > 50 ? 0 : 1;
    }
}
