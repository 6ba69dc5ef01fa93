using System.CommandLine;
using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Services;
using RaftKv.Node.Startup;
using RaftKv.Rpc;

namespace RaftKv.Node.Commands;

/// <summary>Finds the etcd API of the cluster that a command line names.</summary>
internal static class EtcdEndpoint
{
    /// <summary>Returns the URL in <c>--endpoints</c>, or else that of the first node that tells its own.</summary>
    /// <remarks>A default port could belong to another cluster. A node answers only clients of its own.</remarks>
    public static async Task<Uri> FindAsync(
        ClientOptions options, ParseResult parsed, CancellationToken cancellationToken)
    {
        var given = parsed.GetValue(options.Endpoints)!;
        var hasOtherSource = (parsed.GetValue(options.Data) ?? parsed.GetValue(options.AddressFile)) is not null;
        if (!hasOtherSource && given.Contains("://", StringComparison.Ordinal))
        {
            return UrlOf(given)
                ?? throw new UsageException($"--endpoints: '{given}' is not one URL such as https://HOST:2379.");
        }

        await using var clerk = options.Connect(parsed);
        var cluster = options.ClusterName(parsed);
        var timeout = TimeSpan.FromSeconds(parsed.GetValue(options.Timeout));
        var questions = clerk.Endpoints.Select(address => clerk.OnLoopAsync(() => AskAsync(address))).ToArray();
        var problems = new List<string>();
        await foreach (var answer in Task.WhenEach(questions).WithCancellation(cancellationToken))
        {
            try
            {
                return await answer;
            }
            catch (Exception failure) when (failure is ClerkException or IOException)
            {
                problems.Add(failure.Message);
            }
        }

        throw new IOException(
            "Users are managed through the etcd API, and no node has told its URL. Start the nodes with --etcd-port "
            + $"(EtcdPort), or give that URL as --endpoints. {string.Join(' ', problems)}");

        async Task<Uri> AskAsync(string address)
        {
            using var node = new ServiceClient(clerk.Platform, cluster, address, new RpcOptions().ForOneCall(timeout));
            var answer = await node.CallAsync(OtherMembers.Service, GroupId.First, request: default, timeout);
            var urls = Encoding.UTF8.GetString(answer.Span);
            return urls.Split(',').Select(UrlOf).FirstOrDefault(url => url is not null)
                ?? throw new IOException($"{address} serves it only at '{urls}'.");
        }
    }

    private static Uri? UrlOf(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", AbsolutePath: "/" }
            ? url
            : null;
}
