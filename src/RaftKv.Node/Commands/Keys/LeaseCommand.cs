using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text.Json.Nodes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary><c>client lease</c>: manages leases. Their ids are hexadecimal, as in etcdctl.</summary>
internal static class LeaseCommand
{
    /// <returns>Whether the lease existed.</returns>
    private delegate Task<bool> LeaseAction(Clerk clerk, long id, ParseResult parsed, CancellationToken stop);

    public static Command Create(ClientOptions options) => new("lease", "Let keys expire unless somebody renews them.")
    {
        CreateGrant(options),
        CreateForId(options, "keep-alive", "Renew a lease until Ctrl+C.", KeepAliveAsync),
        CreateForId(options, "show", "Print a lease's remaining time and its keys.", ShowAsync),
        CreateForId(options, "revoke", "End a lease and delete its keys.", RevokeAsync),
        CreateList(options),
    };

    public static long ParseId(ArgumentResult result)
    {
        var text = result.Tokens.Single().Value;
        if (!long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id) || id < 1)
            result.AddError($"'{text}' is not the id of a lease. Give the hexadecimal id that `lease grant` printed.");
        return id;
    }

    private static Command CreateGrant(ClientOptions options)
    {
        var ttl = new Argument<int>("SECONDS")
        {
            Description = "The TTL: the time that the lease lives without a renewal.",
            CustomParser = NumberOption.Parser("SECONDS", 1, int.MaxValue),
        };
        var forKey = ClientOptions.TextOption(
            "--for", "KEY", "A key that you will put with the lease. A store with shards needs this.");
        forKey.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: "" }])
                result.AddError("--for is empty. Give a key that you will put with the lease.");
        });
        var command = new Command("grant", "Create a lease and print its id, for `put --lease`.") { ttl, forKey };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            var time = TimeSpan.FromSeconds(parsed.GetValue(ttl));
            var lease = parsed.GetValue(forKey) is { } key
                ? await clerk.GrantLeaseForAsync(key, time, cancellationToken)
                : await clerk.GrantLeaseAsync(time, 0, cancellationToken);
            JsonOutput.Print(parsed, Describe(lease), Text(lease.Id));
            return ExitCode.Good;
        });
        return command;
    }

    private static Command CreateList(ClientOptions options)
    {
        var command = new Command("list", "Print the ids of all leases.");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            foreach (var lease in await clerk.GetLeasesAsync(cancellationToken))
                JsonOutput.Print(parsed, Describe(lease), Text(lease.Id));
            return ExitCode.Good;
        });
        return command;
    }

    private static Command CreateForId(ClientOptions options, string name, string description, LeaseAction action)
    {
        var id = new Argument<long>("ID") { Description = "The lease's id, in hexadecimal.", CustomParser = ParseId };
        var command = new Command(name, $"{description} Exit with 1 if it does not exist.") { id };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            if (await action(clerk, parsed.GetValue(id), parsed, cancellationToken))
                return ExitCode.Good;
            await parsed.InvocationConfiguration.Error.WriteLineAsync(
                $"The lease {Text(parsed.GetValue(id))} does not exist. It may have expired.");
            return ExitCode.Failed;
        });
        return command;
    }

    private static async Task<bool> KeepAliveAsync(Clerk clerk, long id, ParseResult parsed, CancellationToken stop)
    {
        try
        {
            while (await clerk.KeepLeaseAsync(id, stop) is { } ttl)
            {
                JsonOutput.Print(parsed, Describe(new(id, ttl)), $"{Text(id)} is renewed for {ttl.TotalSeconds} s");
                // A timer cannot wait as long as the longest lease lives.
                await Task.Delay(TimeSpan.FromSeconds(Math.Min(ttl.TotalSeconds / 3, 3600)), stop);
            }

            return false;
        }
        catch (Exception end) when (end is OperationCanceledException or ClerkException && stop.IsCancellationRequested)
        {
            return true;
        }
    }

    private static async Task<bool> ShowAsync(Clerk clerk, long id, ParseResult parsed, CancellationToken stop)
    {
        if (await clerk.GetLeaseAsync(id, stop) is not { } lease)
            return false;
        var json = Describe(lease);
        json["remainingSeconds"] = Math.Round(lease.Remaining.TotalSeconds, 3);
        json["keys"] = JsonLine.ArrayOf(lease.Keys, key => new JsonObject().WithBytes("key", key.Bytes));
        var time = $"{Text(id)} has {lease.Remaining.TotalSeconds:F1} of {lease.Ttl.TotalSeconds} s left";
        JsonOutput.Print(parsed, json, [time, .. lease.Keys.Select(key => EscapedText.Of(key.Bytes.Span))]);
        return true;
    }

    private static async Task<bool> RevokeAsync(Clerk clerk, long id, ParseResult parsed, CancellationToken stop)
    {
        var existed = await clerk.RevokeLeaseAsync(id, stop);
        JsonOutput.Print(parsed, new() { ["id"] = Text(id), ["revoked"] = existed });
        return existed;
    }

    private static JsonObject Describe(KvLease lease) =>
        new() { ["id"] = Text(lease.Id), ["ttlSeconds"] = lease.Ttl.TotalSeconds };

    private static string Text(long id) => id.ToString("x", CultureInfo.InvariantCulture);
}
