using System.CommandLine;
using System.Text.Json.Nodes;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;
using RaftKv.Server;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary>Verifies and restores the backups of a user's state machine. Their content is only bytes here.</summary>
internal static class MachineBackups
{
    /// <summary>The advice for a backup that is whole, but that a store cannot load.</summary>
    public const string Advice = "If it is the backup of your own state machine, give --state-machine.";

    /// <summary>A backup does not say what it contains, and that of a store needs its revision bump.</summary>
    public static Option<bool> Flag() => new("--state-machine")
    {
        Description = "The backup is that of your own state machine, so its content is not read as a store.",
    };

    public static Option<string[]> OtherGroups() => new("--other-group")
    {
        Description = "With --state-machine: the backup of a further group. Give it once for each.",
        HelpName = "FILE",
    };

    /// <summary>Reads a whole file, and says what it is.</summary>
    public static async Task<JsonObject> VerifyAsync(
        string path, TextWriter output, CancellationToken cancellationToken)
    {
        (SnapshotId Id, Configuration Members, long Bytes) backup;
        using (var progress = new BackupProgress(output, "verifying"))
        {
            var disk = progress.Reading(path, out var name, cancellationToken);
            backup = await ClusterBackup.ReadAsync<bool>(disk, name, machine: null);
        }

        await output.WriteLineAsync($"""
            {path} {Screen.Paint(output, "is whole", Tone.Good)}:
              taken at  entry {backup.Id.Index} of term {backup.Id.Term}
              members   {SnapshotCommand.MembersOf(backup.Members)}
              content   {backup.Bytes} bytes
            """);
        return new JsonObject
        {
            ["file"] = path,
            ["format"] = "state-machine",
            ["index"] = backup.Id.Index.Value,
            ["term"] = backup.Id.Term.Value,
            ["bytes"] = backup.Bytes,
            ["members"] = BackupJson.Members(backup.Members),
        };
    }

    /// <summary>Restores each file into the group from which it was saved.</summary>
    public static async Task RestoreAsync(IEnumerable<string> paths, NodeOptions options, Configuration founders)
    {
        var server = options.ToServerOptions();
        // The files may be in different directories, so each is named by its whole path.
        var source = new PlainFiles(Directory.GetCurrentDirectory(), isReadOnly: true);
        string[] names = [.. paths.Select(path => Path.GetFullPath(path))];
        try
        {
            await DataDirectory.CreateAsync(
                options.DataDirectory, DataDirectory.RestoreOverData, (_, disk) => ClusterBackup.RestoreGroupsAsync(
                    source, names, server.ClusterId, server.Replica.Raft.Id, founders, server.Storage, disk));
        }
        catch (ArgumentException problem)
        {
            throw new UsageException(problem.Message);
        }
    }
}
