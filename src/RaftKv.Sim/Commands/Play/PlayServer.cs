using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using RaftKv.Sim.Play;

namespace RaftKv.Sim.Commands;

/// <summary>
/// Serves the page of <c>play</c> on loopback. Every address has a random token, which keeps other users of the machine
/// out. The headers Host and Origin keep other sites out that are open in the same browser.
/// </summary>
internal sealed class PlayServer : IDisposable
{
    private const int MostRequestBytes = 1 << 20;
    private const int PortsToTry = 10;

    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
        + "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    private readonly HttpListener _listener = new();
    private readonly string _token = RandomNumberGenerator.GetHexString(32, lowercase: true);
    private readonly string _host;
    private readonly PlayApi _api;

    private PlayServer(PlayApi api, int port)
    {
        _api = api;
        _host = $"127.0.0.1:{port}";
        _listener.Prefixes.Add($"http://{_host}/");
        _listener.Start();
    }

    /// <summary>The address of the page.</summary>
    public string Address => $"http://{_host}/{_token}/";

    /// <summary>Begins to listen.</summary>
    /// <param name="api">Answers the page.</param>
    /// <param name="port">The port; 0: any free one.</param>
    /// <exception cref="HttpListenerException">The port is in use.</exception>
    public static PlayServer Listen(PlayApi api, int port)
    {
        // HttpListener cannot choose a port, and another program may take a free one before it does.
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return new PlayServer(api, port == 0 ? FreePort() : port);
            }
            catch (HttpListenerException) when (port == 0 && attempt < PortsToTry)
            {
            }
        }
    }

    /// <summary>Answers requests, one at a time, until the server is disposed.</summary>
    public async Task ServeAsync()
    {
        while (_listener.IsListening)
        {
            try
            {
                var context = await _listener.GetContextAsync();
                Send(context.Response, AnswerTo(context.Request));
            }
            catch (Exception gone) when (gone is HttpListenerException or IOException or ObjectDisposedException)
            {
                // The browser has left, or the server was disposed.
            }
        }
    }

    public void Dispose() => _listener.Close();

    private static int FreePort()
    {
        using var probe = new TcpListener(IPAddress.Loopback, 0);
        probe.Start();
        return ((IPEndPoint)probe.LocalEndpoint).Port;
    }

    private static void Send(HttpListenerResponse response, Answer answer)
    {
        var body = Encoding.UTF8.GetBytes(answer.Body);
        response.StatusCode = (int)answer.Status;
        response.ContentType = $"{answer.Type}; charset=utf-8";
        response.ContentLength64 = body.Length;
        response.Headers["Content-Security-Policy"] = Policy;
        response.Headers["X-Content-Type-Options"] = "nosniff";
        response.Headers["Referrer-Policy"] = "same-origin";
        response.Headers["Cache-Control"] = "no-store";
        // A refused request may have a body that nobody has read.
        response.KeepAlive = answer.Status == HttpStatusCode.OK;
        response.OutputStream.Write(body);
        response.Close();
    }

    private static Answer PageFile(string name)
    {
        var type = Path.GetExtension(name) switch
        {
            ".js" => "text/javascript",
            ".css" => "text/css",
            _ => "text/html",
        };
        return PageFiles.Read(name) is { } text
            ? new(HttpStatusCode.OK, text, type)
            : new(HttpStatusCode.NotFound, "There is no such file.");
    }

    private Answer AnswerTo(HttpListenerRequest request)
    {
        if (request.UserHostName != _host || request.RawUrl?.Split('/') is not ["", var token, var name]
            || !CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(token), Encoding.UTF8.GetBytes(_token)))
            return new(HttpStatusCode.Forbidden, "Open the whole address that raftkv-sim play has printed.");
        return (request.HttpMethod, name) switch
        {
            ("GET", "") => PageFile("play.html"),
            ("GET", _) => PageFile(name),
            ("POST", "run") => Obey(request, _api.Run),
            ("POST", "schedule") => Obey(request, _api.Save),
            _ => new(HttpStatusCode.NotFound, "There is no such command."),
        };
    }

    private Answer Obey(HttpListenerRequest request, Func<string, string> command)
    {
        if (request.Headers["Origin"] != $"http://{_host}")
            return new(HttpStatusCode.Forbidden, "Only the page of this server may send commands.");
        if (request.ContentLength64 is < 0 or > MostRequestBytes)
            return new(HttpStatusCode.RequestEntityTooLarge, "A command needs a length of at most 1 MiB.");
        try
        {
            using var reader = new StreamReader(request.InputStream);
            return new(HttpStatusCode.OK, command(reader.ReadToEnd()), "application/json");
        }
        catch (InvalidDataException refusal)
        {
            return new(HttpStatusCode.BadRequest, refusal.Message);
        }
    }

    private sealed record Answer(HttpStatusCode Status, string Body, string Type = "text/plain");
}
