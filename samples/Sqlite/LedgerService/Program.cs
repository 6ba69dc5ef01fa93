using System.Text;
using RaftKv.Consensus;
using RaftKv.Extensions;
using Samples;

var builder = WebApplication.CreateBuilder(args);
var raft = builder.Configuration.GetSection("Raft");
builder.Services.AddAsyncStateMachine(raft, (services, group, directory) => new Ledger($"{directory}/ledger.db"));
builder.Services.AddHostedService<LeaderWork>();
var app = builder.Build();
app.MapHealthChecks("/health");

app.MapPost("/payments", async (Payment payment, HostedGroups<Account> ledger, CancellationToken aborted) =>
{
    if (payment.Problem(app.Configuration) is { } problem)
        return Results.Text(problem, statusCode: 400);
    var outcome = await ledger.SubmitAsync(payment.ToBytes(), aborted);
    return outcome.Status == ProposalStatus.Applied
        ? Results.Ok(outcome.Result)
        : Results.Text($"{outcome.Status}: {outcome.Reason}", statusCode: 503);
});

app.MapGet("/accounts/{name}", async (string name, HostedGroups<Account> ledger, CancellationToken aborted) =>
{
    var (outcome, account) = await ledger.ReadAsync(Encoding.UTF8.GetBytes(name), aborted);
    return outcome.Status == ReadStatus.Ready
        ? Results.Ok(account)
        : Results.Text($"{outcome.Status}", statusCode: 503);
});

var stopping = app.Lifetime.ApplicationStopping;
try
{
    app.Run();
}
catch (OperationCanceledException) when (stopping.IsCancellationRequested)
{
    // A host throws if it is stopped during its start, which may wait long for disk space.
}
