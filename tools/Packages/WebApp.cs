namespace RaftKv.Packages;

/// <summary>A web application on the client's own simulated host, for packages that plug into one.</summary>
internal static class WebApp
{
    /// <summary>Starts the application, sends one request, and stops it.</summary>
    /// <returns>The body of the response.</returns>
    public static async Task<string> VisitAsync(this WebApplication app, string path = "/", string? token = null)
    {
        await using (app)
        {
            app.Urls.Add("http://127.0.0.1:0");
            await app.StartAsync();
            using var http = new HttpClient();
            if (token is not null)
                http.DefaultRequestHeaders.Authorization = new("Bearer", token);
            using var response = await http.GetAsync(app.Urls.Single() + path);
            // Exporters send in batches.
            await Task.Delay(TimeSpan.FromSeconds(70));
            await app.StopAsync();
            return await response.Content.ReadAsStringAsync();
        }
    }

    /// <summary>Lets a request throw, which the application logs.</summary>
    public static Task FailRequestAsync(this WebApplicationBuilder builder)
    {
        var app = builder.Build();
        app.MapGet("/", _ => throw new InvalidOperationException(MockApi.Word));
        return app.VisitAsync();
    }
}
