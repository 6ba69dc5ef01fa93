using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace RaftKv.LibraryPrograms;

/// <summary>A service whose argument names its build. It cannot read the file that another build has written.</summary>
internal static class Deployed
{
    private const string Data = "/data/format";

    /// <param name="build">The name of the build.</param>
    /// <param name="symptom">What a request does that finds the file of another build.</param>
    public static async Task ServeAsync(string build, string symptom)
    {
        var folder = Path.GetDirectoryName(typeof(Deployed).Assembly.Location)!;
        var shipped = Directory.GetFiles(AppContext.BaseDirectory, "*.shipped").Select(File.ReadAllText);
        var colour = Environment.GetEnvironmentVariable("Colour");
        Console.WriteLine($"{build} {colour} [{string.Concat(shipped)}] {folder}");
        if (!File.Exists(Data))
            File.WriteAllText(Data, build);
        var isForeign = File.ReadAllText(Data) != build;

        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        var app = builder.Build();
        if (symptom == "handled")
            app.UseExceptionHandler(handler => handler.Run(context => context.Response.WriteAsync("sorry")));
        app.MapGet("/work/{id}", context => AnswerAsync(context, isForeign ? symptom : "none"));
        app.MapGet("/broken-in/{build}/{id}", context =>
            AnswerAsync(context, build.Equals(context.Request.RouteValues["build"]) ? "throws" : "none"));
        app.MapGet("/slow/{id}", _ => Task.Delay(Timeout.Infinite, app.Lifetime.ApplicationStopping));
        await app.RunAsync();
    }

    /// <summary>Serves only after it has reached another copy, which it tries once.</summary>
    public static async Task MeetAsync(string peer)
    {
        const int Port = 7000;
        using var listener = TcpListener.Create(Port);
        listener.Start();
        using var connection = new TcpClient();
        await connection.ConnectAsync(peer, Port);
        await ServeAsync("any", "none");
    }

    public static async Task<int> MigrateAsync(string outcome)
    {
        await Task.Delay(outcome == "hangs" ? Timeout.Infinite : 100);
        Console.WriteLine($"the migration {outcome}");
        return outcome switch
        {
            "throws" => throw new FormatException("no such column"),
            "exits" => 3,
            _ => 0,
        };
    }

    /// <summary>Calls some paths again and again. It ignores failed requests, but no wrong answer.</summary>
    public static async Task<int> VisitAsync(int rounds, string[] paths)
    {
        for (var round = 0; round < rounds; round++)
        {
            var pause = Task.Delay(200);
            var answers = await Task.WhenAll(paths.Select(path => GetAsync($"http://web/{path}/{Guid.NewGuid()}")));
            if (answers.Contains("wrong"))
                return 1;
            await pause;
        }

        return 0;
    }

    public static async Task<string?> GetAsync(string address)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromMilliseconds(200) };
        try
        {
            return await http.GetStringAsync(address);
        }
        catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }

    private static Task AnswerAsync(HttpContext context, string symptom)
    {
        if (symptom is "throws" or "handled")
            throw new FormatException("unknown format");
        if (int.TryParse(symptom, out var status))
            context.Response.StatusCode = status;
        return context.Response.WriteAsync(symptom);
    }
}
