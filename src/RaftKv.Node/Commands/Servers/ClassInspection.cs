using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;
using RaftKv.Node.Startup;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary>Prints the state and the commands of a replicated class, without its code. It only reads.</summary>
internal sealed class ClassInspection(TextWriter output, TextWriter error, CancellationToken cancellationToken)
{
    public async Task PrintBackupAsync(string path)
    {
        var store = new KvStateMachine(NodeMemory.ForReading());
        var files = new CancellableDisk(PlainFiles.Of(path, out var name), cancellationToken);
        var (snapshot, _, _) = await ClusterBackup.ReadAsync(files, name, store);
        await PrintAsync(store.State.Class, snapshot.Index, path);
    }

    /// <summary>Prints the newest snapshot. Only the class's code could apply the commands after it.</summary>
    public async Task PrintStateAsync(string directory)
    {
        using var files = await HistoryFolder.OpenFilesAsync(directory, cancellationToken);
        if (files.Newest == LogIndex.Zero)
            throw new UsageException($"{directory} has no snapshot yet. Inspect a backup from `snapshot save`.");
        var hosted = (await files.RestoreAsync(files.Newest, hosted: null)).State.Class;
        await PrintAsync(hosted, files.Newest, $"The newest snapshot in {directory}");
        await error.WriteLineAsync(
            $"This is the newest snapshot, after command {hosted.Commands}. For the present state, inspect a backup "
            + "from `snapshot save`.");
    }

    public async Task PrintCommandsAsync(string directory, long first, bool asJson)
    {
        using var files = await HistoryFolder.OpenFilesAsync(directory, cancellationToken);
        // A replay keeps all values in memory, and the directory may be that of a store beyond the memory.
        List<string> damage = [];
        if (!await MayHaveClassAsync(files, damage.Add))
        {
            damage.ForEach(Warn);
            throw NoClassIn(directory);
        }

        var log = new ClassLog(files, new OpaqueClass(), Warn);
        var calls = new StoredCalls(HostedVersion.None);
        var isFirst = true;
        var hasPrinted = false;
        await foreach (var step in log.ReadAsync(first))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (isFirst && step.Number >= first)
                Warn($"The commands before {step.Number + 1} are gone. A server keeps more with KeepHistoryMegabytes.");
            isFirst = false;
            // A version begins before the next command.
            if (step.Call is null || step.Number + (step.IsUpgrade ? 1 : 0) < first)
                continue;
            if (calls.Version != step.Version)
                calls = new StoredCalls(step.Version);
            await output.WriteLineAsync(asJson ? ClassJson.OfStep(step, calls) : LineOf(step, calls));
            hasPrinted = true;
        }

        if (!log.State.IsUsed)
            throw NoClassIn(directory);
        if (!hasPrinted && first > log.State.Commands)
            throw new UsageException($"There is no command {first}. {directory} ends at command {log.State.Commands}.");
    }

    /// <summary>Leaves it to the replay to explain a snapshot or a command that cannot be read.</summary>
    private static async Task<bool> MayHaveClassAsync(StoredFiles files, Action<string> warn)
    {
        if (files.Newest == LogIndex.Zero)
            return true;
        try
        {
            await foreach (var run in new StoredEntries(files, warn).ReadAsync())
            {
                if (run.Entries.Any(IsOfClass))
                    return true;
            }

            var store = await files.RestoreAsync(files.Newest, hosted: null);
            return store.State.Class.IsUsed;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            return true;
        }
    }

    private static bool IsOfClass(LogEntry entry) =>
        entry.Kind == EntryKind.Command && KvCommandCodec.Decode(entry.Data).Request.IsOfClass;

    private static UsageException NoClassIn(string source) => new($"{source} has no replicated class.");

    private static string LineOf(ClassStep step, StoredCalls calls)
    {
        var number = step.IsUpgrade ? "" : step.Number.ToString(CultureInfo.InvariantCulture);
        var time = step.Time is { } known ? ClassJson.TextOf(known) : "-";
        var mark = step.IsCommitted ? "" : "  (may not be committed)";
        return $"{number,8}  {time}  {EscapedText.ForLog(calls.Describe(step.Call!))}{mark}";
    }

    private void Warn(string warning) => error.WriteLine(EscapedText.ForConsole(warning));

    private async Task PrintAsync(ClassState hosted, LogIndex index, string source)
    {
        if (!hosted.IsUsed || await hosted.SaveAsync() is not { } image)
            throw NoClassIn(source);
        ClassJson.WriteState(output, hosted, index, image.Join());
    }
}
