using System.CommandLine;
using RaftKv.Client;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;
using RaftKv.Scheduling;
using RaftKv.Storage;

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
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var output = JsonOutput.TextStream(parsed);
            var file = new NewBackupFile(parsed.GetValue(target)!);
            var count = parsed.GetValue(shards)!.Value;
            var path = await RequireBackupAsync(parsed.GetValue(source)!);
            using var conversion = await ReadAsync();
            await WriteAsync();
            Report(parsed, conversion, file.Path, count);
            return ExitCode.Good;

            async Task<StoreConversion> ReadAsync()
            {
                using var progress = new BackupProgress(output, "reading");
                var disk = progress.Reading(path, out var name, cancellationToken);
                return await StoreConversion.OpenAsync(
                    disk, name, OptionsBeside(file), parsed.GetValue(dropUsers), parsed.GetValue(force));
            }

            async Task WriteAsync()
            {
                using var progress = new BackupProgress(output, "converting");
                await conversion.WriteAsync(file.Directory, file.Name, count, (done, total) =>
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    progress.Set(done, total);
                });
            }
        });
        return command;
    }

    private static async Task<string> RequireBackupAsync(string path)
    {
        if (!File.Exists(path))
            throw new UsageException($"There is no file {path}.");
        if (await EtcdSnapshotFile.RecognizesAsync(path))
            throw new UsageException($"{path} has etcd's format. Make the backup with `raftkv snapshot save`.");
        return path;
    }

    /// <summary>Values that exceed the heap wait beside the new file. A temporary folder may be in memory.</summary>
    private static KvOptions OptionsBeside(NewBackupFile file)
    {
        var account = new MemoryAccount(NodeMemory.LimitBytes);
        var files = 0;
        var values = new ValueMemory(long.MaxValue, CreateFile) { Account = account };
        return new KvOptions { Memory = account, ValueMemory = values };

        ScratchFile CreateFile() => new($"{file.Path}.values{++files}{TemporaryFiles.Suffix}");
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
