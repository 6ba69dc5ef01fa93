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
            Description = "Directory for the files. If it has authorities already, they stay.",
        };
        var host = new Option<string[]>("--host")
        {
            Description = "Host name or IP address of a node. Repeat it for each. This machine is always included.",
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
            Description = "Name of a client. Repeat it for each client. [default: client]",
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
            var names = parsed.GetValue(client) is { Length: > 0 } some ? some : [CertificateDirectory.DefaultClient];
            set.Create([.. LocalHosts.Union(parsed.GetValue(host) ?? [])], names);
            var nodes = set.ForNodes;
            var clients = names.Select(set.ForClients).Select(
                files => $"--cacert {files.CaFile} --cert {files.CertFile} --key {files.KeyFile}");
            await parsed.InvocationConfiguration.Output.WriteLineAsync(
                $"""
                Nodes use     --ca-file {nodes.CaFile} --client-ca-file {nodes.ClientCaFile}
                              --cert-file {nodes.CertFile} --key-file {nodes.KeyFile}
                Clients use   {string.Join($"{Environment.NewLine}           or ", clients)}
                Keep ca.key and client-ca.key on another machine: whoever has ca.key can take over the cluster.
                """);
            return ExitCode.Good;
        });
        return command;
    }

    // Some file systems ignore letter case, and a common name has 64 characters at most (RFC 5280).
    private static bool IsFileName(string name) =>
        name.Length is > 0 and <= 64 && name.ToUpperInvariant() is not ("CA" or "NODE" or "CLIENT-CA")
        && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_');
}
