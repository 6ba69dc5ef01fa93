using System.CommandLine;
using RaftKv.Client;
using RaftKv.Hosting.Nodes;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>snapshot convert</c>: turns the backup of a store without shards into one with shards.</summary>
internal static class ConvertCommand
{
    public static Command Create()
    {
        var source = ClientOptions.Text("FILE", "The backup of a store without shards.");
        var target = ClientOptions.Text("NEW-FILE", "The backup to write.");
        var shards = NumberOption.CreateOptional(
            "--shards", "The number of shards. It can never change.", 1, ShardMap.MaxShards);
        shards.Required = true;
        var dropUsers = new Option<bool>("--drop-users")
        {
            Description = "Leave out users and roles. Every client may then do everything.",
        };
        var force = new Option<bool>("--force")
        {
            Description = "Convert although locks are held. The command says how long the store must stay down.",
        };
        var command = new Command("convert", "Divide the keys of a backup into shards, for `snapshot restore`.")
        {
            source, target, shards, dropUsers, force,
        };
        command.SetAction(async (parsed, _) =>
        {
            var output = JsonOutput.TextStream(parsed);
            var file = new NewBackupFile(parsed.GetValue(target)!);
            var count = parsed.GetValue(shards)!.Value;
            using var conversion =
                await ReadAsync(parsed.GetValue(source)!, parsed.GetValue(dropUsers), parsed.GetValue(force), output);
            using (var progress = new BackupProgress(output, "converting"))
                await conversion.WriteAsync(file.Directory, file.Name, count, progress.Set);
            Report(parsed, conversion, file.Path, count);
            return ExitCode.Good;
        });
        return command;
    }

    private static async Task<StoreConversion> ReadAsync(
        string path, bool dropsUsers, bool ignoresLocks, TextWriter output)
    {
        if (!File.Exists(path))
            throw new UsageException($"There is no file {path}.");
        if (await EtcdSnapshotFile.RecognizesAsync(path))
            throw new UsageException($"{path} has etcd's format. Make the backup with `raftkv snapshot save`.");
        using var progress = new BackupProgress(output, "reading");
        var disk = progress.Reading(path, out var name);
        return await StoreConversion.OpenAsync(disk, name, NodeMemory.ForReading(), dropsUsers, ignoresLocks);
    }

    private static void Report(ParseResult parsed, StoreConversion conversion, string path, int shards)
    {
        var waitSeconds = (long)Math.Ceiling(conversion.LongestLock.TotalSeconds);
        var text = $"""
            {path}: {conversion.Keys} keys in {shards} shards
            Stop the old store for good, and restore this file on each new node.
            """;
        JsonOutput.Print(
            parsed,
            new() { ["file"] = path, ["keys"] = conversion.Keys, ["shards"] = shards, ["waitSeconds"] = waitSeconds },
            text);
        var errors = parsed.InvocationConfiguration.Error;
        errors.WriteLine("WARNING: A store with shards has no etcd API, so etcd's clients will not work.");
        if (waitSeconds > 0)
            errors.WriteLine(
                $"WARNING: Locks are held. After the old store has stopped, wait more than {waitSeconds} s before you "
                + "start the new one. Otherwise a lock can have two owners.");
    }
}
