using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftKv.Programs;

/// <summary>Programs on .NET's generic host, whose services end in different ways.</summary>
internal static class Workers
{
    public static async Task<int> RunAsync(string way)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (way == "ignored")
            builder.Services.Configure<HostOptions>(
                options => options.BackgroundServiceExceptionBehavior = BackgroundServiceExceptionBehavior.Ignore);
        if (way == "starts-slowly")
            builder.Services.AddHostedService<SlowStart>();
        if (way == "joins")
            builder.Services.AddHostedService<LateJoin>();
        builder.Services.AddHostedService(_ => new Worker(way));
        await builder.Build().RunAsync();
        return 0;
    }

    /// <summary>Logs a frequent error before the repair at 20 s, and then two others.</summary>
    public static async Task<int> ComplainAsync(int seconds)
    {
        for (var line = 0; line < 500; line++)
            Console.WriteLine("[12:00:00 ERR] the database is away");
        await Task.Delay(20_500);
        for (var order = 1; order <= seconds; order++)
        {
            Console.WriteLine($"fail: Shop[0]\n      order {order}: the channel is closed");
            if (order % 2 == 0)
                Console.WriteLine("fail: Shop[0]\n      the cache is cold");
            await Task.Delay(1000);
        }

        return 0;
    }

    /// <summary>Computes for ever, mostly inside the framework.</summary>
    public static int Hash()
    {
        var bytes = new byte[1 << 20];
        while (true)
            SHA256.HashData(bytes, bytes);
    }

    private sealed class Worker(string way) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await Task.Delay(way is "waits" or "starts-slowly" ? Timeout.Infinite : 3000, stoppingToken);
            if (way == "times-out")
                throw new TaskCanceledException("no answer", new TimeoutException());
            throw new InvalidOperationException("a bug in the worker");
        }
    }

    /// <summary>Needs its broker late in the start, and does not reach it.</summary>
    private sealed class LateJoin : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            await Task.Delay(6000, cancellationToken);
            using var client = new TcpClient();
            await client.ConnectAsync("bus", 1, cancellationToken);
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class SlowStart : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.Delay(60_000, cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
