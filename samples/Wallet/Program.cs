using Microsoft.AspNetCore.Mvc;
using RaftKv.Classes;
using RaftKv.Extensions;
using Samples;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddReplicated<Wallet>(builder.Configuration.GetSection("Wallet"));
var app = builder.Build();
app.MapPost("/payments", async (
    decimal amount, [FromHeader(Name = "Idempotency-Key")] string key, ReplicatedClient<Wallet> wallet) =>
{
    if (string.IsNullOrWhiteSpace(key))
        return Results.BadRequest("The header Idempotency-Key is empty.");
    try
    {
        return await wallet.CallOnceAsync(key, w => w.Pay(amount)) switch
        {
            Paid paid => Results.Ok(paid),
            NoFunds lack => Results.Conflict(lack),
        };
    }
    catch (CommandRefusedException refusal)
    {
        return Results.UnprocessableEntity(refusal.Message);
    }
});
app.Run();
