using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>The flags of <c>etcdutl snapshot restore</c> that name the member, for <c>raftkv etcd</c>.</summary>
internal sealed class EtcdRestoreFlags
{
    private readonly Option<string?> _name = Flag("--name", "NAME", "this member's name");
    private readonly Option<string?> _directory = Flag("--data-dir", "DIRECTORY", "its data directory");
    private readonly Option<string?> _url = Flag("--initial-advertise-peer-urls", "URL", "its peer URL");
    private readonly Option<string?> _members = Flag("--initial-cluster", "NAME=URL,...", "all members");
    private readonly Option<string?> _token = Flag("--initial-cluster-token", "TOKEN", "the cluster's token");
    private readonly Option<string?> _logDirectory = Flag("--wal-dir", "DIRECTORY", "the directory of its log");

    public Option<string?>[] All => [.. Naming, _logDirectory];

    private Option<string?>[] Naming => [_name, _directory, _url, _members, _token];

    /// <summary>Gives the node the directory of its log, if the flags name one.</summary>
    /// <exception cref="IOException">That directory has another log, or cannot be used.</exception>
    public void AssignLogDirectory(ParseResult parsed, NodeOptions options)
    {
        // The restore refuses a data directory that is not empty.
        var isFree = !Directory.Exists(options.DataDirectory) || DataDirectory.IsEmpty(options.DataDirectory);
        if (isFree && parsed.GetValue(_logDirectory) is { Length: > 0 } log)
            DataPaths.Assign(options.DataDirectory, log);
    }

    /// <summary>Reads the node and its founders from these flags, or else from the node's options.</summary>
    /// <exception cref="UsageException">A flag is invalid, or both kinds of flags name the node.</exception>
    public (NodeOptions Options, Configuration Founders) Load(ParseResult parsed, NodeFlags flags)
    {
        if (Array.Find(Naming, flag => parsed.GetValue(flag) is not null) is not { } given)
        {
            var options = flags.Load(parsed);
            return (options, options.Founders());
        }

        foreach (var other in (string[])["--config", "--id", "--member", "--data-directory"])
        {
            if (parsed.GetResult(other) is OptionResult { Implicit: false })
                throw new UsageException($"{given.Name} is for `raftkv etcd`, and {other} for `serve`. Use one kind.");
        }

        var cluster = InitialCluster.Parse(
            parsed.GetValue(_name), parsed.GetValue(_members), parsed.GetValue(_url), parsed.GetValue(_token),
            new HostComparer(CancellationToken.None).AreSame);
        var self = cluster.Self.Value.ToString(CultureInfo.InvariantCulture);
        var node = new Dictionary<string, string?>
        {
            [nameof(NodeOptions.Id)] = self,
            [$"{nameof(NodeOptions.Members)}:{self}"] = cluster.Address,
            [nameof(NodeOptions.DataDirectory)] = parsed.GetValue(_directory) ?? $"{cluster.Name}.etcd",
            // A restore opens no port, so it needs no certificates.
            [nameof(NodeOptions.AllowPlaintext)] = "true",
        };
        return (flags.Load(parsed, node), cluster.Founders);
    }

    private static Option<string?> Flag(string name, string value, string meaning) =>
        new(name) { Description = $"For `raftkv etcd`, as in etcdutl: {meaning}.", HelpName = value };
}
