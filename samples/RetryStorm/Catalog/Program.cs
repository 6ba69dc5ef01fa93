using Microsoft.Extensions.Http.Resilience;
using Polly;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Polly", LogLevel.None);

var prices = builder.Services.AddHttpClient("prices", http => http.BaseAddress = new("http://prices.test"));
prices.AddResilienceHandler("prices", pipeline =>
{
    pipeline.AddRetry(new HttpRetryStrategyOptions());
    if (builder.Configuration["Fix"] == "breaker")
        pipeline.AddCircuitBreaker(new HttpCircuitBreakerStrategyOptions { MinimumThroughput = 10 });
    pipeline.AddTimeout(TimeSpan.FromSeconds(2));
});

var app = builder.Build();
app.MapGet("/page/{item}", async (int item, IHttpClientFactory clients) =>
{
    try
    {
        return Results.Text(await clients.CreateClient("prices").GetStringAsync($"/price/{item}"));
    }
    catch (Exception problem) when (problem is HttpRequestException or ExecutionRejectedException)
    {
        return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);
    }
});
await app.RunAsync();
