using System.CommandLine;
using System.Text.Json.Nodes;
using Google.Protobuf;

namespace RaftKv.Node.Commands;

/// <summary>Makes commands that are one call of the etcd API's service <c>Auth</c>.</summary>
internal sealed class AuthCalls(ClientOptions options)
{

    public static void PrintNames(ParseResult parsed, string field, IReadOnlyList<string> names) => JsonOutput.Print(
        parsed, new() { [field] = new JsonArray([.. names.Select(name => JsonValue.Create(name))]) },
        names.Select(name => EscapedText.Of(name)));

    /// <summary>Lets a command make a change, and confirm it with a sentence.</summary>
    public Command Change(
        Command command, string method, Func<ParseResult, IMessage> request, string confirmation,
        Func<AuthClient, ParseResult, Task>? prepare = null) => Call(
        command, method, request, (parsed, _) => JsonOutput.Print(parsed, new() { ["ok"] = true }, confirmation),
        prepare);

    /// <summary>Lets a command send a request, and print the encoded response.</summary>
    public Command Call(
        Command command, string method, Func<ParseResult, IMessage> request, Action<ParseResult, byte[]> print,
        Func<AuthClient, ParseResult, Task>? prepare = null)
    {
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var url = await EtcdEndpoint.FindAsync(options, parsed, cancellationToken);
            var timeout = TimeSpan.FromSeconds(parsed.GetValue(options.Timeout));
            using var client = new AuthClient(url, options.Tls(parsed), timeout, cancellationToken);
            if (options.LoginOf(parsed) is { } login)
                await client.LogInAsync(login.User, login.Password);
            if (prepare is not null)
                await prepare(client, parsed);

            print(parsed, await client.CallAsync(method, await InterruptiblyAsync(() => request(parsed))));
            return ExitCode.Good;

            // Ctrl+C must end a command that waits for a password.
            Task<T> InterruptiblyAsync<T>(Func<T> read) =>
                Task.Run(read, cancellationToken).WaitAsync(cancellationToken);
        });
        return command;
    }
}
