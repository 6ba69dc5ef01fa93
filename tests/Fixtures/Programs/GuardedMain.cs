using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftKv.Programs;

/// <summary>A service whose <c>Main</c> catches and logs whatever ends it.</summary>
internal static class GuardedMain
{
    public static async Task<int> RunAsync(string way, int exitCode)
    {
        if (await TryToServeAsync(way))
            return 0;
        if (way == "retries")
            await TryToServeAsync("finishes");
        if (way == "retries-late")
            await Task.Delay(TimeSpan.FromHours(1));
        return exitCode;
    }

    private static async Task<bool> TryToServeAsync(string way)
    {
        try
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddHostedService(services => way == "constructor"
                ? throw Bug()
                : new Service(way, services.GetRequiredService<IHostApplicationLifetime>()));
            var host = builder.Build();
            if (way is "migration" or "job")
                throw Bug();
            await host.RunAsync();
            return true;
        }
        catch (Exception problem)
        {
            Console.WriteLine($"[12:00:00 {(way == "migration" ? "FTL" : "WRN")}] {problem.Message}");
            return false;
        }
    }

    private static InvalidOperationException Bug() => new("a bug in the start");

    private sealed class Service(string way, IHostApplicationLifetime lifetime) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            await Task.Delay(way == "starts-slowly" ? 60_000 : 1, cancellationToken);
            using var client = new TcpClient();
            if (way == "joins")
                await client.ConnectAsync("bus", 1, cancellationToken);
            if (way is "throws" or "retries" or "retries-late")
                throw Bug();
            if (way == "finishes")
                lifetime.ApplicationStarted.Register(lifetime.StopApplication);
        }

        public Task StopAsync(CancellationToken cancellationToken) =>
            way == "cancels-its-stop" ? Task.FromCanceled(lifetime.ApplicationStopping) : Task.CompletedTask;
    }
}
