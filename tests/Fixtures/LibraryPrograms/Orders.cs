using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace RaftKv.LibraryPrograms;

/// <summary>A web service that keeps orders in SQLite, and a client that checks that none is lost.</summary>
internal static class Orders
{
    private const int Count = 20;

    /// <param name="scheme">http or https.</param>
    /// <param name="pragmas">The statements with which each connection begins, with + for a space.</param>
    public static Task ServeAsync(string scheme, string pragmas)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        Microsoft.AspNetCore.Hosting.WebHostBuilderKestrelExtensions.UseKestrelHttpsConfiguration(builder.WebHost);
        var app = builder.Build();
        app.MapPut("/orders/{id}", (int id) => Run($"INSERT OR IGNORE INTO orders VALUES ({id}, '<b>paid</b>')"));
        app.MapGet("/orders", () => Run("SELECT count(*) FROM orders"));
        return app.RunAsync($"{scheme}://*:8080");

        string Run(string sql)
        {
            using var database = Databases.Open("/data/orders.db");
            database.Run(pragmas.Replace('+', ' '));
            database.Run("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, state TEXT)");
            return database.Run(sql);
        }
    }

    public static async Task<int> PlaceAsync(string scheme)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(2) };
        for (var id = 1; id <= Count; id++)
            await AskAsync(HttpMethod.Put, $"/{id}", id % 2 == 0 ? HttpVersion.Version20 : HttpVersion.Version11);
        var stored = await AskAsync(HttpMethod.Get, "", HttpVersion.Version11);
        Console.WriteLine($"{stored} of {Count} orders are there");
        return stored == $"{Count}" ? 0 : 1;

        async Task<string> AskAsync(HttpMethod method, string path, Version version)
        {
            while (true)
            {
                await Task.Delay(500);
                try
                {
                    using var response = await http.SendAsync(
                        new(method, $"{scheme}://node1:8080/orders{path}") { Version = version });
                    return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
                }
                catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
                {
                    Console.WriteLine(problem.GetBaseException().Message);
                }
            }
        }
    }
}
