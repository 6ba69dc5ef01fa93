using System.Collections.Concurrent;
using System.Net.Sockets;

namespace RaftKv.Packages;

/// <summary>Plays all outside services on one simulated host, with the least that each package accepts.</summary>
internal static class MockApi
{
    public const string Host = "api.test";
    public const string Url = $"https://{Host}";
    public const string Word = "marmalade";

    private static readonly ConcurrentQueue<string> _received = [];

    /// <summary>Returns the uploads and mails that have arrived since the last call.</summary>
    public static async Task<string> ReceivedAsync()
    {
        using var http = new HttpClient();
        return await http.GetStringAsync($"http://{Host}/received");
    }

    public static Task ServeAsync()
    {
        var builder = WebApplication.CreateBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddRequestDecompression();
        var app = builder.Build();
        app.UseRequestDecompression();
        app.Run(AnswerAsync);
        return Task.WhenAll(app.RunAsync(), ReceiveMailAsync());
    }

    private static async Task AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        if (request.ContentType == "application/grpc")
        {
            // CreateTopic answers with the topic that it was given.
            response.ContentType = request.ContentType;
            await request.Body.CopyToAsync(response.Body);
            response.AppendTrailer("grpc-status", "0");
            return;
        }

        using var reader = new StreamReader(request.Body);
        var body = await reader.ReadToEndAsync();
        response.ContentType = "application/json";
        response.StatusCode = request.Path.StartsWithSegments("/blobs") ? 201 : 200;
        await response.WriteAsync(request.Path.Value!.Split('/')[1] switch
        {
            "received" => TakeReceived(),
            "dynamodb" => $$"""{ "Item": { "name": { "S": "{{Word}}" } } }""",
            "sqs" => $$"""{ "QueueUrl": "{{Url}}/{{Word}}" }""",
            "secrets" => $$"""{ "value": "{{Word}}" }""",
            "storage" => $$"""{ "name": "{{Word}}" }""",
            "tenant" => $$"""{ "token_type": "Bearer", "expires_in": 3600, "access_token": "{{Word}}" }""",
            "2010-04-01" => $$"""{ "body": "{{Word}}" }""",
            "stripe" => Payments.Book(body, $"{request.Headers["Idempotency-Key"]}"),
            _ => Keep(body),
        });
    }

    private static string Keep(string body)
    {
        _received.Enqueue(body);
        return "";
    }

    private static string TakeReceived()
    {
        var all = string.Join('\n', _received);
        _received.Clear();
        return all;
    }

    private static async Task ReceiveMailAsync()
    {
        using var listener = TcpListener.Create(25);
        listener.Start();
        using var client = await listener.AcceptTcpClientAsync();
        using var reader = new StreamReader(client.GetStream());
        using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true, NewLine = "\r\n" };
        await writer.WriteLineAsync("220 ready");
        while (await reader.ReadLineAsync() is { } command)
        {
            if (command == "DATA")
            {
                await writer.WriteLineAsync("354 go on");
                while (await reader.ReadLineAsync() is { } line and not ".")
                    Keep(line);
            }

            await writer.WriteLineAsync("250 ok");
        }
    }
}
