using Microsoft.EntityFrameworkCore;
using Samples;

var builder = WebApplication.CreateBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.Services.AddNpgsql<Accounts>(builder.Configuration.GetConnectionString("db"));
var app = builder.Build();

if (args is ["migrate"])
{
    await using var scope = app.Services.CreateAsyncScope();
    var database = scope.ServiceProvider.GetRequiredService<Accounts>().Database;
    // All copies run the setup at once. Without this lock, two of them can apply the same migration.
    await database.OpenConnectionAsync();
    await database.ExecuteSqlRawAsync("SELECT pg_advisory_lock(1)");
    await database.MigrateAsync();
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
