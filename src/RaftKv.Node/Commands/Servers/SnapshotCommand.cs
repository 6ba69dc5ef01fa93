using System.CommandLine;
using System.Globalization;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Users;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Nodes;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;
using RaftKv.Server;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary><c>snapshot</c>: backs up a running cluster, and makes a new cluster from a backup.</summary>
internal static class SnapshotCommand
{
    private const string LastCopyWarning =
        "WARNING: Members have lost their files, and the rest is no majority. This backup has the newest state among "
        + "the members that answer. It may lack writes if a member is down, or was restarted with its files. "
        + "No old backup is deleted.";

    public static Command Create(ClientOptions options) => new("snapshot", "Back up a running cluster, and restore it.")
    {
        JsonOutput.Option(),
        CreateSave(options),
        CreateVerify(),
        CreateRestore(),
        ConvertCommand.Create(),
    };

    /// <summary>Creates the option with which a restore and a recovery move the revision.</summary>
    public static Option<long?> RevisionBump() => new("--bump-revision")
    {
        Description = "Move the revision exactly this far ahead, and compact the history. 0 keeps both. Default: move "
            + "it to the clock, so that revisions and fencing tokens never go back.",
        HelpName = "N",
        CustomParser = given => NumberOption.Parser("--bump-revision", 0, StoreBackup.MaxRevisionBump)(given),
    };

    private static AdministrationCommand CreateSave(ClientOptions options)
    {
        var target = ClientOptions.Text(
            "FILE", "The new file, or a directory in which the file is named after the cluster and the time.");
        var keep = NumberOption.CreateOptional(
            "--keep", "In a directory: keep this many backups of the cluster, and delete older ones.", 1, int.MaxValue);
        var command = new AdministrationCommand("save", "Back up all keys and values, of all shards, in one file.")
        {
            target, keep, options.Endpoints, options.Data, options.Cluster, options.Timeout, options.Group,
            options.CaFile, options.CertFile, options.KeyFile, options.User, options.AddressFile,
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
            var names = new BackupNames(options.ClusterName(parsed), parsed.GetValue(options.Group));
            // The remains may be the reason why the disk is full, so they go first.
            if (parsed.GetValue(keep) is not null)
                BackupClaim.DeleteRemains(directory, names, DateTime.UtcNow);
            using var claim = isDirectory ? BackupClaim.Take(directory, names, DateTime.UtcNow) : null;
            var name = claim?.Name ?? Path.GetFileName(path);
            var parts = await SaveAsync(options, parsed, directory, name, cancellationToken);
            var isLastCopy = parts.Any(part => part.IsLastCopy);
            if (isLastCopy)
                await parsed.InvocationConfiguration.Error.WriteLineAsync(LastCopyWarning);
            if (parsed.GetValue(keep) is not { } most || isLastCopy)
                return ExitCode.Good;
            foreach (var unknown in await names.DeleteOldAsync(new PlainFiles(directory, isReadOnly: true), name, most))
                await parsed.InvocationConfiguration.Error.WriteLineAsync(
                    $"{unknown} stays, because it does not say which cluster it is from. Delete it when you no longer "
                    + "need it.");
            return ExitCode.Good;
        });
        return command;
    }

    private static Command CreateVerify()
    {
        var (file, skipHash) = (BackupArgument(), SkipHashCheck());
        var ofMachine = MachineBackups.Flag();
        var command = new Command("verify", "Read a whole backup, check it, and say what it contains.")
        {
            file, skipHash, ofMachine,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (backup, output) = (Existing(parsed.GetValue(file)!), JsonOutput.TextStream(parsed));
            if (parsed.GetValue(ofMachine))
            {
                JsonOutput.Print(parsed, await MachineBackups.VerifyAsync(backup, output, cancellationToken));
                return ExitCode.Good;
            }

            var json = await EtcdSnapshotFile.RecognizesAsync(backup)
                ? await new EtcdSnapshotFile(backup, parsed.GetValue(skipHash), output, cancellationToken).VerifyAsync()
                : BackupJson.OfVerified(
                    backup, await DescribeAsync(backup, output, JsonOutput.IsWanted(parsed), cancellationToken));
            JsonOutput.Print(parsed, json);
            return ExitCode.Good;
        });
        return command;
    }

    private static Command CreateRestore()
    {
        var (file, skipHash, bump, flags) = (BackupArgument(), SkipHashCheck(), RevisionBump(), new NodeFlags());
        bump.Description += " For a snapshot that a real etcd has saved, the default is 0.";
        var command = new Command(
            "restore", "Make a node's data directory from a backup to create a new cluster, like `init`.") { file };
        var (ofEtcd, compacts) = (new EtcdRestoreFlags(), new Option<bool>("--mark-compacted")
        {
            Description = "Accepted as in etcdutl. A bump always compacts the history.",
        });
        var disableAuth = UsersInBackup.DisableOption();
        var ofShards = new ShardRestoreFlags();
        var ofMachine = MachineBackups.Flag();
        var otherGroups = MachineBackups.OtherGroups();
        Option[] ofStore = [bump, compacts, skipHash, disableAuth, .. ofShards.All];
        flags.AddTo(command, [.. ofStore, .. ofEtcd.All, ofMachine, otherGroups]);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (backup, output) = (Existing(parsed.GetValue(file)!), JsonOutput.TextStream(parsed));
            var (options, founders) = ofEtcd.Load(parsed, flags);
            var isOfEtcd = await EtcdSnapshotFile.RecognizesAsync(backup);
            // A move from etcd loses no write, so its clients go on at their revisions.
            var by = parsed.GetValue(bump) ?? (isOfEtcd && !await EtcdSnapshotFile.IsOwnAsync(backup) ? 0 : null);
            if (by == 0 && parsed.GetValue(compacts))
                throw new UsageException("--mark-compacted needs a --bump-revision above 0.");
            var disablesAuth = parsed.GetValue(disableAuth);
            string[] others = [.. (parsed.GetValue(otherGroups) ?? []).Select(Existing)];
            if (others.Length > 0 && !parsed.GetValue(ofMachine))
                throw new UsageException("--other-group needs --state-machine.");
            if (parsed.GetValue(ofMachine))
            {
                if (Array.Find(ofStore, option => parsed.GetResult(option) is { Implicit: false }) is { } unfit)
                    throw new UsageException($"{unfit.Name} applies to a store, so leave it out with --state-machine.");
                RequireFit(options, founders, shards: 0);
                ofEtcd.AssignLogDirectory(parsed, options);
                await MachineBackups.RestoreAsync([backup, .. others], options, founders);
            }
            else if (isOfEtcd)
            {
                RequireFit(options, founders, shards: 0);
                ofShards.RequireNoCopies(parsed);
                ofEtcd.AssignLogDirectory(parsed, options);
                await new EtcdSnapshotFile(backup, parsed.GetValue(skipHash), output, cancellationToken)
                    .RestoreAsync(options, founders, by, disablesAuth);
            }
            else
            {
                var parts = await DescribeAsync(backup, output, hasJson: false, cancellationToken);
                RequireFit(options, founders, parts[^1].Shard);
                var placement = ofShards.Place(parsed, parts, options, founders);
                ofEtcd.AssignLogDirectory(parsed, options);
                using var progress = new BackupProgress(output, "restoring");
                await DataDirectory.CreateAsync(
                    options.DataDirectory, DataDirectory.RestoreOverData, (machine, disk) => StoreBackup.RestoreAsync(
                        progress.Reading(backup, out var name, cancellationToken), name,
                        options.ToServerOptions(createScratchFile: machine.CreateScratchFile), founders, disk, by,
                        disablesAuth ? RestoredUsers.DisableAuthentication : null, placement));
            }

            EtcdDirectory.KeepEtcdOut(options.DataDirectory);
            if (disablesAuth)
                await output.WriteLineAsync(
                    "Authentication is off: every client may do everything until `auth enable`.");
            await output.WriteLineAsync(DescribeNewCluster(options, founders));
            JsonOutput.Print(parsed, new()
            {
                ["dataDirectory"] = options.DataDirectory,
                ["id"] = options.Id,
                ["members"] = BackupJson.Members(founders),
            });
            return ExitCode.Good;
        });
        return command;
    }

    private static string DescribeNewCluster(NodeOptions options, Configuration founders)
    {
        var text = $"""
            {options.DataDirectory} holds this state for node {options.Id} of a new cluster:
              members   {MembersOf(founders)}
            """;
        return founders.Members.Count == 1 ? text : $"""
            {text}
            Restore the same file on each of the others, with its own id or name, before you start any of them.
            """;
    }

    public static string MembersOf(Configuration members) =>
        string.Join(", ", members.Members.Select(member => $"{member.Id.Value} at {member.Address}"));

    private static Argument<string> BackupArgument() =>
        ClientOptions.Text("FILE", "The backup, or a snapshot of etcd.");

    private static Option<bool> SkipHashCheck() => new("--skip-hash-check")
    {
        Description = "Accept a file of etcd whose hash is absent or wrong, such as the file 'db' of a stopped member.",
    };

    private static string Existing(string path) =>
        File.Exists(path) ? path : throw new UsageException($"There is no file {path}.");

    private static void RequireFit(NodeOptions options, Configuration founders, int shards)
    {
        if (options.Shards > 0 && options.Shards != shards)
            throw new UsageException(
                $"The backup has {(shards > 0 ? $"{shards}" : "no")} shards, but Shards is {options.Shards}. "
                + (shards > 0 ? "Leave out Shards." : "Leave out Shards, or first use `snapshot convert`."));
        if (shards > 0 && options.EtcdPort > 0)
            throw new UsageException("The backup has shards, and etcd's API needs one group. Leave out EtcdPort.");
        if (shards > 0 && founders.HasNotes)
            throw new UsageException(
                "The backup has shards, and `raftkv etcd` needs one group. Restore it for `serve`.");
        if (shards > 0 && founders.HighestId.Value > ShardMap.MaxShards)
            throw new UsageException($"The backup has shards, so ids in Members must be at most {ShardMap.MaxShards}.");
    }

    private static async Task<IReadOnlyList<SavedPart>> SaveAsync(
        ClientOptions options, ParseResult parsed, string directory, string name, CancellationToken cancellationToken)
    {
        var streams = parsed.InvocationConfiguration;
        IReadOnlyList<SavedPart> parts;
        using (var progress = new BackupProgress(streams.Output, "saving"))
        {
            await using var clerk = options.Connect(parsed, usual => usual with
            {
                OperationTimeout = TimeSpan.FromSeconds(parsed.GetValue(options.Timeout)),
                SnapshotProgress = progress.Set,
            });
            parts = await StoreBackup.SaveAsync(
                clerk, new PlainFiles(directory, isReadOnly: false), name,
                (server, failure) => streams.Error.WriteLine(
                    $"{server} gives no backup, so the next node is asked. {failure.Message}"),
                cancellationToken);
        }

        var content = parts is [{ Shard: 0 } only]
            ? $"up to entry {only.Snapshot.Index}, from {only.Server}"
            : $"{parts.Count} shards";
        var path = Path.Combine(directory, name);
        JsonOutput.Print(
            parsed, BackupJson.OfSaved(path, parts), $"{path}: {parts.Sum(part => part.Bytes)} bytes, {content}");
        return parts;
    }

    private static async Task<IReadOnlyList<VerifiedPart>> DescribeAsync(
        string path, TextWriter output, bool hasJson, CancellationToken cancellationToken)
    {
        var details = new List<string>();
        var hasClass = false;
        IReadOnlyList<VerifiedPart> parts;
        try
        {
            using var progress = new BackupProgress(output, "verifying");
            var disk = progress.Reading(path, out var name, cancellationToken);
            parts = await StoreBackup.VerifyAsync(disk, name, NoteContent, NodeMemory.ForReading());
        }
        catch (IOException unreadable) when (unreadable.InnerException is InvalidDataException)
        {
            throw new IOException($"{unreadable.Message} {MachineBackups.Advice}", unreadable.InnerException);
        }

        // Beside JSON, the text has only what that lacks.
        string[] summary = hasJson ? [] :
        [
            $"{path} {Screen.Paint(output, "is whole", Tone.Good)}:", .. parts.Select(part => Describe(part, hasClass)),
        ];
        foreach (var line in summary.Concat(details))
            await output.WriteLineAsync(line);
        return parts;

        void NoteContent(KeyValue.KvStateMachine store)
        {
            if (store.State.Class is { IsUsed: true } hosted)
            {
                hasClass = true;
                var version = hosted.HasVersion ? $", version {hosted.Version.Number}" : "";
                details.Add(
                    $"  class     {hosted.Name} after {hosted.Commands} commands, {hosted.Bytes} bytes{version}");
            }

            if (store.Read(UserRules.Key) is not null)
                details.AddRange(UsersInBackup.Describe(store));
        }
    }

    private static string Describe(VerifiedPart part, bool hasClass)
    {
        var (shard, snapshot, bytes, members, keys, revision, hash, _) = part;
        var content = hasClass && keys == 0
            ? string.Create(CultureInfo.InvariantCulture, $"a replicated class, {bytes} bytes")
            : string.Create(CultureInfo.InvariantCulture, $"{keys} keys at revision {revision}, {bytes} bytes");
        return shard > 0 ? $"  shard {shard,-4}{content}, hash {hash:x16}" : $"""
              taken at  entry {snapshot.Index} of term {snapshot.Term}
              members   {MembersOf(members)}
              content   {content}
              hash      {hash:x16}
            """;
    }
}
