using System.CommandLine;
using RaftKv.Maintenance;

namespace RaftKv.Node.Commands;

/// <summary>
/// Explains an administrator's command that has got no answer. The advice names <c>recover</c>, which loses data, so
/// the servers are asked first: a healthy cluster also gives no answer while it waits for a new node.
/// </summary>
internal static class MajorityAdvice
{
    /// <summary>The command has used up its own time-out already.</summary>
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(3);

    /// <returns>The advice; <see langword="null"/> if a majority of the voters answers in each group.</returns>
    public static async Task<string?> FindAsync(ClientOptions options, ParseResult parsed)
    {
        if (options.HasExpiredCertificate)
            return null;
        var status = new StoreStatus();
        await using var clerk = options.ConnectOnce(parsed, options.Addresses(parsed), _longestWait);
        await status.AskAsync(clerk, CancellationToken.None);
        return status.HasMajority ? null : $"This command needs a majority. {status.AdviceWithoutMajority}";
    }
}
