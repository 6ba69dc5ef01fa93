using Microsoft.EntityFrameworkCore;
using Samples;

var builder = WebApplication.CreateBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.Services.AddNpgsql<Accounts>(builder.Configuration.GetConnectionString("db"));
var app = builder.Build();

if (args is ["migrate"])
{
    await using var scope = app.Services.CreateAsyncScope();
    await scope.ServiceProvider.GetRequiredService<Accounts>().Database.MigrateAsync();
    return;
}

app.MapPut("/users/{id}", async (int id, string name, Accounts accounts) =>
{
    if (await accounts.Users.FindAsync(id) is null)
        accounts.Users.Add(new User(id, name));
    await accounts.SaveChangesAsync();
});
app.MapGet("/users/{id}", async (int id, Accounts accounts) => $"{await accounts.Users.FindAsync(id)}");
await app.RunAsync();
