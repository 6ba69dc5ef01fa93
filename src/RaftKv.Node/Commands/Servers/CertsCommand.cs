using System.CommandLine;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>certs</c>: makes certificates for trials and development.</summary>
internal static class CertsCommand
{
    /// <summary>The names of this machine. Every set has them.</summary>
    public static readonly string[] LocalHosts = ["localhost", "127.0.0.1", "::1"];

    public static Command Create()
    {
        var directory = new Argument<string>("DIR")
        {
            Description = "Directory for the files. Its authorities stay. Without flags, node.crt and client.crt are "
                + "made or renewed.",
        };
        var host = new Option<string[]>("--host")
        {
            Description = "Make or renew node.crt with this host name or IP address. Repeat it for each node. This "
                + "machine and the hosts of the present node.crt are always included.",
            HelpName = "NAME",
        };
        host.Validators.Add(result =>
        {
            foreach (var name in result.Tokens.Select(token => token.Value))
            {
                if (Uri.CheckHostName(name) == UriHostNameType.Unknown)
                    result.AddError($"--host {name} is neither an IP address nor a host name.");
            }
        });
        var client = new Option<string[]>("--client")
        {
            Description = "Make or renew the certificate of this client. Repeat it for each. [default in a new "
                + "directory: client]",
            HelpName = "NAME",
        };
        client.Validators.Add(result =>
        {
            foreach (var name in result.Tokens.Select(token => token.Value).Where(name => !IsFileName(name)))
                result.AddError(
                    $"--client {name}: use letters, digits, '-' and '_', 64 at most, but no name of another file.");
        });
        var command = new Command("certs", "Make certificates for trials and development.") { directory, host, client };
        command.SetAction(async (parsed, _) =>
        {
            var set = new CertificateDirectory(parsed.GetValue(directory)!);
            foreach (var line in Make(set, parsed.GetValue(host) ?? [], parsed.GetValue(client) ?? []))
                await parsed.InvocationConfiguration.Output.WriteLineAsync(line);
            return ExitCode.Good;
        });
        return command;
    }

    /// <summary>
    /// Replaces only what the flags ask for, and adds what a set lacks. Without flags, it renews the nodes' certificate
    /// and the default client's.
    /// </summary>
    /// <returns>The lines to print.</returns>
    private static List<string> Make(CertificateDirectory set, string[] hosts, string[] clients)
    {
        var renewsDefaults = hosts.Length == 0 && clients.Length == 0;
        var isNewSet = !set.Has(CertificateDirectory.Node) && !set.Has("ca");
        if (renewsDefaults || (clients.Length == 0 && !set.Has("client-ca")))
            clients = [CertificateDirectory.DefaultClient];
        var makesNodes = renewsDefaults || isNewSet || hosts.Length > 0;
        var named = set.Create(makesNodes ? [.. LocalHosts.Union(hosts)] : [], clients);

        var lines = new List<string>();
        var nodes = set.ForNodes;
        if (isNewSet)
            lines.Add("These are new authorities. A cluster that already runs does not trust them.");
        if (makesNodes)
        {
            lines.Add($"Nodes use     --ca-file {nodes.CaFile} --client-ca-file {nodes.ClientCaFile}");
            lines.Add($"              --cert-file {nodes.CertFile} --key-file {nodes.KeyFile}");
            lines.Add($"Their hosts   {string.Join(", ", named)}");
        }

        lines.AddRange(clients.Select(set.ForClients).Select((files, i) =>
            $"{(i == 0 ? "Clients use  " : "           or")} --cacert {files.CaFile} --cert {files.CertFile} "
            + $"--key {files.KeyFile}"));
        if (!makesNodes)
            lines.Add("The nodes' certificate has not changed. --host renews it.");
        if (clients.Length == 0)
            lines.Add("The clients' certificates have not changed. --client renews one.");
        lines.Add("Keep ca.key and client-ca.key on another machine: whoever has ca.key can take over the cluster.");
        lines.AddRange(set.Warnings);
        return lines;
    }

    // Some file systems ignore letter case, and a common name has 64 characters at most (RFC 5280).
    private static bool IsFileName(string name) =>
        name.Length is > 0 and <= 64 && name.ToUpperInvariant() is not ("CA" or "NODE" or "CLIENT-CA")
        && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_');
}
