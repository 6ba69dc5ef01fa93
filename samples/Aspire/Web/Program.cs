using System.Security.Claims;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using RaftKv.Client;
using RaftKv.Extensions;

var builder = WebApplication.CreateBuilder(args);

builder.AddRaftKvClient("store");
builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToRaftKv();

builder.Services.AddRaftKvCache().AddHybridCache(options => options.DefaultEntryOptions = new()
{
    Expiration = TimeSpan.FromMinutes(10),
    LocalCacheExpiration = TimeSpan.FromSeconds(5),
});

builder.Services.AddAuthentication().AddCookie();
var app = builder.Build();
app.MapHealthChecks("/health");

// A real service would check a password here.
app.MapPost("/login/{name}", (string name) =>
    Results.SignIn(new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "Cookies"))));
app.MapGet("/me", (ClaimsPrincipal user) => user.Identity?.Name ?? "nobody");

app.MapPut("/cart/{item}", (string item, IDistributedCache cache) => cache.SetStringAsync("cart", item));
app.MapGet("/cart", (IDistributedCache cache) => cache.GetStringAsync("cart"));

app.MapGet("/price", async (HybridCache cache, Clerk store) =>
    await cache.GetOrCreateAsync("price", stop => store.GetStringAsync("prices/tea", stop)) ?? "no price");
app.MapPut("/price/{price}", async (string price, HybridCache cache, Clerk store) =>
{
    await store.PutAsync("prices/tea", price);
    await cache.SetAsync("price", price);
});

app.MapPost("/tickets", async (Clerk store) =>
{
    await using var held = await store.LockAsync("locks/tickets", TimeSpan.FromSeconds(10));
    var sold = $"{await store.GetStringAsync("tickets")}#";
    await store.PutAsync("tickets", sold);
    return sold.Length;
});
app.Run();
