using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Extensions;
using Samples;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddReplicated<JobQueue>(builder.Configuration.GetSection("Jobs"));
builder.Services.AddHealthChecks().AddReplicatedReadiness<JobQueue>("ready");
builder.Services.AddHttpClient().AddProblemDetails().AddHostedService<DeadLetterReporter>();
var app = builder.Build();
app.UseExceptionHandler(new ExceptionHandlerOptions
{
    StatusCodeSelector = failure => failure switch
    {
        CommandRefusedException or BadHttpRequestException => StatusCodes.Status400BadRequest,
        ClerkException => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    },
});

var queue = app.Services.GetRequiredService<ReplicatedClient<JobQueue>>();
app.MapHealthChecks("/health", new() { Predicate = check => check.Name != "ready" });
app.MapHealthChecks("/ready", new() { Predicate = check => check.Name == "ready" });
app.MapGet("/jobs", () => queue.CallAsync(q => q.Count()));
app.MapPost("/jobs", async (NewJob job) => job.Payload is { Length: <= 100_000 }
    ? Results.Ok(await queue.CallAsync(q => q.Add(job.Payload, job.Priority)))
    : Results.BadRequest("a job needs a payload of at most 100,000 characters"));
app.MapPost("/deliveries", async (int seconds, CancellationToken aborted) =>
{
    using var stop = CancellationTokenSource.CreateLinkedTokenSource(aborted, app.Lifetime.ApplicationStopping);
    while (true)
    {
        await queue.WaitUntilAsync(q => q.HasWork(), stop.Token);
        if (await queue.CallAsync(q => q.Take(seconds), stop.Token) is { } delivery)
            return delivery;
    }
});
app.MapPost("/deliveries/{token}/complete", (Guid token) => queue.CallAsync(q => q.Complete(token)));
app.MapPost("/deliveries/{token}/fail", (Guid token) => queue.CallAsync(q => q.Fail(token)));
app.Run();

internal sealed record NewJob(string? Payload, int Priority);
