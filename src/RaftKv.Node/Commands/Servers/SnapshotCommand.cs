using System.CommandLine;
using System.Globalization;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.KeyValue;
using RaftKv.Node.Startup;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary><c>snapshot</c>: backs up a running cluster, and makes a new cluster from a backup.</summary>
internal static class SnapshotCommand
{
    private const string Extension = ".backup";

    public static Command Create(ClientOptions options) => new("snapshot", "Back up a running cluster, and restore it.")
    {
        CreateSave(options),
        CreateVerify(),
        CreateRestore(),
    };

    private static AdministrationCommand CreateSave(ClientOptions options)
    {
        var target = ClientOptions.Text("FILE", "The new file, or a directory. There, its name is the time.");
        var keep = NumberOption.CreateOptional(
            "--keep", "In a directory: keep this many backups of the cluster, and delete older ones.", 1, int.MaxValue);
        var command = new AdministrationCommand("save", "Back up all keys and values of a running cluster.")
        {
            target, keep, options.Endpoints, options.Data, options.Cluster, options.Timeout, options.Group,
            options.CaFile, options.CertFile, options.KeyFile,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = Path.GetFullPath(parsed.GetValue(target)!);
            var isDirectory = Directory.Exists(path);
            if (parsed.GetValue(keep) is not null && !isDirectory)
                throw new UsageException($"--keep needs a directory, and {path} is none.");
            var directory = isDirectory ? path : Path.GetDirectoryName(path)!;
            if (!Directory.Exists(directory))
                throw new UsageException($"The directory {directory} does not exist.");
            var cluster = options.ClusterName(parsed);
            var name = isDirectory
                ? string.Create(
                    CultureInfo.InvariantCulture, $"{cluster}-{DateTime.UtcNow:yyyyMMdd'T'HHmmss'Z'}{Extension}")
                : Path.GetFileName(path);
            await SaveAsync(options, parsed, directory, name, cancellationToken);
            if (parsed.GetValue(keep) is { } most)
                DeleteOld(directory, cluster, most);
            return ExitCode.Good;
        });
        return command;
    }

    private static Command CreateVerify()
    {
        var file = ClientOptions.Text("FILE", "The backup.");
        var command = new Command("verify", "Read a whole backup, check it, and say what it contains.") { file };
        command.SetAction(async (parsed, _) =>
        {
            await DescribeAsync(Existing(parsed.GetValue(file)!), parsed.InvocationConfiguration.Output);
            return ExitCode.Good;
        });
        return command;
    }

    private static Command CreateRestore()
    {
        var file = ClientOptions.Text("FILE", "The backup.");
        var command = new Command(
            "restore", "Make a node's data directory from a backup to found a new cluster, like `init`.") { file };
        var flags = new NodeFlags();
        flags.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            var (backup, output) = (Existing(parsed.GetValue(file)!), parsed.InvocationConfiguration.Output);
            var options = flags.Load(parsed);
            await DescribeAsync(backup, output);
            await NodeHost.InitAsync(options, backup);
            await output.WriteLineAsync(
                $"{options.DataDirectory} holds this state for node {options.Id} of a new cluster. Run the same "
                + "command for each of its Members before you start them.");
            return ExitCode.Good;
        });
        return command;
    }

    private static string Existing(string path) =>
        File.Exists(path) ? path : throw new UsageException($"There is no file {path}.");

    /// <summary>Reads from a follower if one answers, so that the leader has no extra work.</summary>
    private static async Task SaveAsync(
        ClientOptions options, ParseResult parsed, string directory, string name, CancellationToken cancellationToken)
    {
        ClusterMembers members;
        await using (var finder = options.Connect(parsed))
        {
            if (parsed.GetValue(options.Group) == 0 && await finder.GetShardMapAsync() is { Shards.Count: var shards })
                throw new UsageException(
                    $"The store has {shards} shards, and a backup contains one. Give --group 1 to --group {shards}.");
            members = await finder.GetMembersAsync(cancellationToken);
        }

        var servers = members.Configuration.Members.OrderBy(member => member.Id == members.Leader)
            .Select(member => member.Address).ToArray();
        await using var clerk = options.Connect(parsed, clerkOptions => clerkOptions with { Endpoints = servers });
        var disk = new PlainFiles(directory, isReadOnly: false);
        var group = new GroupId(parsed.GetValue(options.Group));
        foreach (var server in servers)
        {
            try
            {
                var (snapshot, bytes) = await ClusterBackup.SaveAsync(
                    clerk.ReadSnapshotAsync(server, cancellationToken), group, disk, name);
                await parsed.InvocationConfiguration.Output.WriteLineAsync(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Path.Combine(directory, name)}: {bytes} bytes, up to entry {snapshot.Index}, from {server}"));
                return;
            }
            catch (ClerkException failure) when (server != servers[^1])
            {
                await parsed.InvocationConfiguration.Error.WriteLineAsync(
                    $"{server} gives no backup, so the next node is asked. {failure.Message}");
            }
        }
    }

    private static void DeleteOld(string directory, string cluster, int most)
    {
        var backups = Directory.EnumerateFiles(directory, $"{cluster}-????????T??????Z{Extension}")
            .OrderDescending(StringComparer.Ordinal);
        foreach (var old in backups.Skip(most))
            File.Delete(old);
    }

    private static async Task DescribeAsync(string path, TextWriter output)
    {
        var machine = new KvStateMachine(new KvOptions());
        var disk = PlainFiles.Of(path, out var name);
        var (snapshot, members, bytes) = await ClusterBackup.ReadAsync(disk, name, machine);
        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"""
            {path} is whole:
              taken at  entry {snapshot.Index} of term {snapshot.Term}
              members   {string.Join(", ", members.Members.Select(member => $"{member.Id.Value} at {member.Address}"))}
              content   {machine.KeyCount} keys at revision {machine.Revision}, {bytes} bytes
              hash      {machine.StateHash:x16}
            """));
    }
}
