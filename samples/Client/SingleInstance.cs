using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftKv.Client;
using RaftKv.Extensions;

namespace Samples;

/// <summary>Reads its configuration from the store, and runs a service on one instance at a time.</summary>
internal static class SingleInstance
{
    public static async Task RunAsync(string[] args)
    {
        const string Store = "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003";
        var builder = Host.CreateApplicationBuilder(args);
        builder.Configuration.AddRaftKv(Store, "config/shop/");
        builder.Services.AddRaftKv(Store).AddRaftKvCache().AddHostedService<Reminders>();
        builder.Services.AddHealthChecks().AddRaftKv();
        await builder.Build().RunAsync();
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
