using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Serves the <see cref="HttpApi"/>s on the ports 80 and 443. This code runs inside the client's process, so a handler
/// shares static fields with the client and the conditions, and no crash takes them.
/// </summary>
/// <remarks>It does without Kestrel, because a system need not have ASP.NET Core.</remarks>
/// <param name="apis">The APIs.</param>
/// <param name="client">The code that contains their handlers.</param>
/// <param name="fail">Fails the seed with the name of a property and the details.</param>
internal sealed class ApiServer(IReadOnlyList<HttpApi> apis, ProgramCode client, Action<string, string> fail)
{
    private const int HttpPort = 80, HttpsPort = 443;

    public void Start()
    {
        if (apis.Count == 0)
            return;
        Listen(HttpPort);
        Listen(HttpsPort);
    }

    private static async Task<SslStream> SecureAsync(Stream plain)
    {
        using var store = new X509Store(StoreName.My, StoreLocation.CurrentUser, OpenFlags.ReadOnly);
        var secure = new SslStream(plain);
        await secure.AuthenticateAsServerAsync(store.Certificates[0]);
        return secure;
    }

    // Here and below, an unexpected exception ends the process.
    private async void Listen(int port)
    {
        using var listener = new TcpListener(IPAddress.Any, port);
        listener.Start();
        while (true)
            Serve(await listener.AcceptSocketAsync(), isSecure: port == HttpsPort);
    }

    private async void Serve(Socket socket, bool isSecure)
    {
        try
        {
            await using var plain = new NetworkStream(socket, ownsSocket: true);
            await using Stream stream = isSecure ? await SecureAsync(plain) : plain;
            var connection = new HttpConnection(stream, isSecure ? Uri.UriSchemeHttps : Uri.UriSchemeHttp);
            while (await connection.ReadAsync() is { } request)
            {
                using var response = await AnswerAsync(request);
                if (!await connection.WriteAsync(request, response))
                    break;
            }
        }
        catch (Exception problem) when (problem is IOException or AuthenticationException or FormatException)
        {
            // The caller is gone, or speaks another protocol. It gets the end of the connection.
        }
    }

    private async Task<HttpResponseMessage> AnswerAsync(HttpRequestMessage request)
    {
        if (apis.FirstOrDefault(api => api.HasHost(request.RequestUri!.Host)) is not { } api)
            return new(HttpStatusCode.MisdirectedRequest);
        try
        {
            return await (Task<HttpResponseMessage?>)client.Invoke(api.Handler, request)!
                ?? throw new InvalidOperationException("The handler has returned null.");
        }
        catch (Exception problem) when (problem is not ProcessEndedException)
        {
            var details = $"{request.Method} {request.RequestUri} throws {problem.GetType().Name}: {problem.Message}";
            using (HookTable.Leave())
                fail($"the handler of {api.Host} succeeds", details);
            return new(HttpStatusCode.InternalServerError);
        }
    }
}
