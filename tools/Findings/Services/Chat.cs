using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;

namespace RaftKv.Findings;

/// <summary>A hub that passes each message to all clients, through the Redis backplane.</summary>
public sealed class Chat : Hub
{
    internal const string Hears = "hears its message";

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    public Task Say() => Clients.All.SendAsync("said");

    internal static WebApplication Build(string redis)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.AddSignalR().AddStackExchangeRedis(redis);
        var app = builder.Build();
        app.MapHub<Chat>("/chat");
        return app;
    }

    internal static async Task<int> ServeAsync(string redis)
    {
        await Build(redis).RunAsync();
        return 0;
    }

    /// <summary>Sends one new client after another. One of those after the faults must hear itself.</summary>
    internal static async Task<int> VisitAsync(string server)
    {
        var start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            var outcome = await TryAsync(server);
            var seconds = TimeProvider.System.GetElapsedTime(start).TotalSeconds;
            Console.WriteLine($"after {seconds:0} s, a new client {outcome}");
            if (seconds > 25 && outcome == Hears)
                return 0;
            if (seconds > 70)
                return 1;
            await Task.Delay(1000);
        }
    }

    /// <summary>Connects a new client, which says something.</summary>
    /// <returns>What has happened to it.</returns>
    internal static async Task<string> TryAsync(string server)
    {
        await using var client = new HubConnectionBuilder().WithUrl($"{server}/chat").Build();
        var heard = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.On("said", () => heard.SetResult());
        try
        {
            using var limit = new CancellationTokenSource(_timeout * 5);
            await client.StartAsync(limit.Token);
            await client.InvokeAsync(nameof(Say), limit.Token);
        }
        catch (Exception problem)
        {
            return $"gets {problem.GetType().Name}";
        }

        var first = await Task.WhenAny(heard.Task, Task.Delay(_timeout));
        return first == heard.Task ? Hears : "sends without an error, and hears nothing";
    }
}
