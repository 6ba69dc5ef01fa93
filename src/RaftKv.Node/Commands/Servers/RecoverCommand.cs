using System.CommandLine;
using RaftKv.Consensus;
using RaftKv.Etcd.Users;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Node.Commands;

/// <summary>
/// <c>recover</c>: makes a new cluster from the data directory of one node after a majority of the old cluster is lost
/// for good. Without the operator's consent it changes nothing and only describes the data.
/// </summary>
internal static class RecoverCommand
{
    private const int ListedOmissions = 10;

    private const string LastResort = """
        Do that only if a majority is lost for good: a node that starts again with its old data loses nothing.
        Stop all old nodes first, and let none start by itself, or two clusters will serve the clients.
        """;

    private const string HowToSalvage = """
        Nothing has changed. If lost entries have added other members, and they work, replace this one instead.
        If you have a backup that is newer than this data, restore it instead. Otherwise run the command again with
        --accept-data-loss.
        """;

    public static Command Create()
    {
        var consent = new Option<bool>("--accept-data-loss")
        {
            Description = "Make the new cluster. Without this flag, only show what it would contain.",
        };
        var from = new Option<string[]>("--from")
        {
            Description = "The data directory of another stopped node. The newest copy of each shard is taken. "
                + "Repeat the flag for each survivor.",
            HelpName = "DIR",
        };
        var withoutShards = new Option<bool>("--accept-missing-shards")
        {
            Description = "Go on although no survivor has some shards. They are empty in the new cluster.",
        };
        var log = new Option<string?>("--wal-dir")
        {
            Description = "For `raftkv etcd`: the directory of the log, if you have copied or moved it.",
            HelpName = "DIRECTORY",
        };
        var toBackup = ClientOptions.TextOption(
            "--to-backup", "FILE", "Write the data as a backup instead, which `snapshot restore` spreads over nodes.");
        var disablesAuth = new Option<bool>("--disable-auth")
        {
            Description = "For a damaged log: turn authentication off. Otherwise it is on if the store has a root.",
        };
        var bump = SnapshotCommand.RevisionBump();
        var command = new Command(
            "recover", "Make a new cluster from one node's data after a majority is lost for good.");
        var flags = new NodeFlags();
        flags.AddTo(command, consent, from, withoutShards, toBackup, log, disablesAuth, bump);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (options, output) = (flags.Load(parsed), parsed.InvocationConfiguration.Output);
            var backup = parsed.GetValue(toBackup) is { } path ? new NewBackupFile(path) : null;
            if (backup is not null && parsed.GetResult(bump) is { Implicit: false })
                throw new UsageException("A backup keeps its revision. Give --bump-revision to `snapshot restore`.");
            using var node = new StoppedNode(options, parsed.GetValue(log), cancellationToken);
            foreach (var directory in parsed.GetValue(from) ?? [])
                node.AddSurvivor(directory);
            var (advice, agrees) = ("", parsed.GetValue(consent) && backup is null);
            try
            {
                await node.RecoverAsync(parsed.GetValue(bump), agrees, ReviewCopiesAsync);
            }
            catch (CorruptStorageException damage) when (backup is null)
            {
                if (!await node.SalvageAsync(parsed.GetValue(bump), agrees, found => ReviewAsync(found, damage)))
                    throw StoreSalvage.RefusalOf(damage);
            }

            await output.WriteLineAsync($"{Environment.NewLine}{advice}");
            return ExitCode.Good;

            async Task ReviewCopiesAsync(StoreRecovery found)
            {
                if (found.Copies.Count == 0)
                    throw new IOException($"Node {options.Id} has no data of a cluster: there is nothing to recover.");
                if (parsed.GetValue(disablesAuth))
                    throw new UsageException(
                        "The log is not damaged, so nothing has changed. To turn authentication off, give --to-backup, "
                        + "and --disable-auth to `snapshot restore`.");
                var users = await found.ReadKeptAsync(RestoredUsers.Of);
                foreach (var line in Describe(options, found).Append(SalvageWarning.Of(users.Enabled)))
                    await output.WriteLineAsync(line);
                if ((agrees || backup is not null) && found.MissingShards.Count > 0 && !parsed.GetValue(withoutShards))
                    throw new UsageException(
                        "Shards are missing, so nothing has changed. Name the directories of other survivors with "
                        + "--from, or give --accept-missing-shards.");
                if (backup is not null)
                {
                    await found.SaveAsync(backup.Directory, backup.Name);
                    advice = HowToRestore(backup.Path);
                    return;
                }

                if (agrees && found.Shards > 0)
                    await RequireRoomAsync(options, found);
                advice = agrees ? NextSteps(options, found) : string.Join(Environment.NewLine, Advice(options, found));
            }

            async Task ReviewAsync(StoreSalvage found, CorruptStorageException damage)
            {
                found.DisablesAuthentication = parsed.GetValue(disablesAuth);
                var users = await found.ReadKeptAsync(RestoredUsers.Of);
                foreach (var line in Describe(options, found, damage).Append(SalvageWarning.Of(users.Enabled)))
                    await output.WriteLineAsync(line);
                if (users.Enabled && !agrees)
                    await output.WriteLineAsync("If this store has never had authentication, give --disable-auth.");
                if (parsed.GetValue(bump) < StoreBackup.UsualRevisionBump)
                    throw new UsageException(
                        "Clients may have seen the revisions of lost entries, so nothing has changed. Leave out "
                        + "--bump-revision.");
                advice = agrees ? NextSteps(options, found) : HowToSalvage;
            }
        });
        return command;
    }

    private static async Task RequireRoomAsync(NodeOptions options, StoreRecovery found)
    {
        var (size, _) = await found.MeasureAsync();
        if (NodeCapacity.Of(options.ToServerOptions().KeyValue).WhyTooSmallFor(size) is { } lack)
            throw new UsageException(
                $"Node {options.Id} cannot hold all shards: {lack}. Nothing has changed. Run the command with "
                + "--to-backup FILE, and restore that file onto several nodes.");
    }

    private static string HowToRestore(string backup) => $"""
        {backup} has this data, and the nodes keep theirs. Make the new cluster with `snapshot restore`.
        {LastResort}
        """;

    private static IEnumerable<string> Advice(NodeOptions options, StoreRecovery found)
    {
        yield return HowToChoose(found);
        if (DataPaths.Read(options.DataDirectory) is { IsSplit: true } paths)
            yield return $"This node's log is in {paths.Log}. Copy that, too: the two work only together.";
        yield return LastResort;
    }

    private static string HowToChoose(StoreRecovery found) => found.Shards > 0
        ? """
        Nothing has changed. If other nodes survived too, copy their directories to this machine and name each with
        --from. Then run the command again with --to-backup FILE, and restore that file onto the new nodes. To gather
        all shards on this node instead, copy its directory, and give --accept-data-loss.
        """
        : """
        Nothing has changed. If other nodes survived too, run this command for each of them, and choose the
        one whose last entry has the highest term. If the terms are equal, choose the node with the highest
        entry number. Copy its directory, then run the command again with --accept-data-loss.
        """;

    private static string NextSteps(NodeOptions options, NodeId highest) => $"""
        Node {options.Id} is now the only member of a new cluster. Start it as usual, and add new nodes with
        ids from {highest.Value + 1} on. Never start an old node with its old data again.
        """;

    private static string NextSteps(NodeOptions options, StoreRecovery found) =>
        NextSteps(options, found.HighestId) + (found.Shards > 0
            ? $"{Environment.NewLine}Each shard has one copy. Add nodes, and run `client shards balance --copies 3`."
            : "");

    private static string NextSteps(NodeOptions options, StoreSalvage found) => $"""
        {NextSteps(options, found.HighestId)}
        The damaged files are now {Path.Combine(options.DataDirectory, found.CopyPrefix)}*. The node ignores them.
        """;

    private static IEnumerable<string> Describe(NodeOptions options, StoreSalvage found, IOException damage) =>
    [
        $"{options.DataDirectory} holds damaged data of node {options.Id}, the only voter of '{options.ClusterId}':",
        $"  damage      {damage.Message}",
        $"  whole       up to entry {found.Kept.LastIndex} of term {found.Kept.LastTerm}",
        $"The new cluster keeps that part. {found.Loss}",
        "Clients may have been told that lost writes succeeded.",
        .. Omissions(0, found.Kept.Unreadable),
    ];

    private static IEnumerable<string> Describe(NodeOptions options, StoreRecovery found)
    {
        yield return $"{options.DataDirectory} holds data of node {options.Id} of cluster '{options.ClusterId}':";
        var copies = found.Copies;
        foreach (var line in found.Shards > 0 ? DescribeShards(copies, found.MissingShards) : Describe(copies[0]))
            yield return line;
        yield return "The new cluster keeps all these entries, committed or not. Later writes are lost, even if";
        yield return "clients were told that they succeeded.";
        foreach (var line in copies.SelectMany(copy => Omissions(copy.Shard, copy.Log.Unreadable)))
            yield return line;
    }

    private static IEnumerable<string> Describe(SurvivingCopy copy) =>
    [
        $"  members     {string.Join(", ", copy.Log.Configuration.Members.Select(Describe))}",
        $"  last entry  {LastEntry(copy)}",
        $"  committed   {(copy.Log.Committed == LogIndex.Zero
            ? "one node alone cannot tell" : $"at least up to entry {copy.Log.Committed}")}",
    ];

    private static IEnumerable<string> DescribeShards(IEnumerable<SurvivingCopy> copies, IEnumerable<int> missing) =>
    [
        .. copies.Select(copy => $"  shard {copy.Shard,-4}  last entry {LastEntry(copy)}"),
        .. missing.Select(shard => $"  shard {shard,-4}  MISSING: all its keys are lost"),
    ];

    private static string LastEntry(SurvivingCopy copy) =>
        $"{copy.Log.LastIndex} of term {copy.Log.LastTerm}, on node {copy.Node.Value}";

    private static IEnumerable<string> Omissions(int shard, IReadOnlyList<UnreadableEntry> unreadable)
    {
        if (unreadable.Count == 0)
            yield break;
        yield return "";
        yield return $"WARNING: {unreadable.Count} {(unreadable.Count == 1 ? "entry" : "entries")}"
            + $"{(shard > 0 ? $" of shard {shard}" : "")} cannot be read, and the new cluster leaves them out:";
        foreach (var entry in unreadable.Take(ListedOmissions))
            yield return $"  entry {entry.Index} of term {entry.Term}: {entry.Problem}";
        if (unreadable.Count > ListedOmissions)
            yield return $"  and {unreadable.Count - ListedOmissions} more, up to entry {unreadable[^1].Index}";
    }

    private static string Describe(Member member) => $"{member.Id.Value} at {member.Address}";
}
