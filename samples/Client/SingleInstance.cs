using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.Extensions;

namespace Samples;

/// <summary>A web service with its settings and its cache in the store, and work on one instance.</summary>
internal static class SingleInstance
{
    public static async Task RunAsync(string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);
        builder.AddRaftKvClient("store");
        builder.Configuration.AddRaftKv(builder.Configuration.GetRaftKvOptions("store"), "config/shop/");
        builder.Services.AddRaftKvCache().AddHostedService<Reminders>();

        var app = builder.Build();
        app.MapHealthChecks("/health");
        app.MapGet("/banner", () => app.Configuration["Banner:Text"] ?? "no banner");
        app.MapPut("/cart/{item}", (string item, IDistributedCache cache) => cache.SetStringAsync("cart", item));
        app.MapGet("/cart", (IDistributedCache cache) => cache.GetStringAsync("cart"));
        await app.RunAsync();
    }

    // Runs on one instance of the program at a time.
    internal sealed class Reminders(Clerk clerk) : SingleInstanceService(clerk, "services/reminders")
    {
        protected override async Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken)
        {
            while (true)
            {
                Console.WriteLine($"owner number {held.Token} sends reminders");
                await Task.Delay(TimeSpan.FromMinutes(1), stoppingToken);
            }
        }
    }
}
