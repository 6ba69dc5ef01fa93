using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>
/// Keeps a user's code from replaying commands that have run under another major version of .NET. That may round or
/// convert numbers differently, and so undo what callers were told. Equal results would not show it.
/// </summary>
internal sealed partial class RuntimeGuard
{
    private const int RuntimeOfRelease13 = 11;

    /// <summary>The timers of a lone leader go on while it saves a snapshot.</summary>
    private const int SnapshotAttempts = 3;

    private readonly RuntimeOptions _runtime;
    private readonly IDisk _disk;
    private readonly ILogger _log;
    private readonly Func<LogEntry, bool> _runsUserCode;

    // The ends of the logs at the start. Any entry up to there counts as run, even if it is not applied yet.
    private readonly Dictionary<GroupId, LogIndex> _recovered = [];

    private RuntimeGuard(RuntimeOptions runtime, bool isOfClass, IDisk disk, ILogger log)
    {
        (_runtime, _disk, _log) = (runtime, disk, log);
        _runsUserCode = isOfClass ? IsCall : static entry => entry.Kind == EntryKind.Command;
    }

    /// <summary>Checks a directory before anything has changed it.</summary>
    /// <returns><see langword="null"/> for a plain store, whose results depend on no runtime.</returns>
    /// <exception cref="ForeignStorageException">A start would replay the commands of another runtime.</exception>
    public static async Task<RuntimeGuard?> OpenAsync(StoreNodeOptions options, IDisk disk, ILogger log)
    {
        if (options.Runtime is not { } runtime)
            return null;
        var guard = new RuntimeGuard(runtime, isOfClass: options.Server.KeyValue.Class is not null, disk, log);
        await guard.CheckAsync(options.Directory);
        return guard;
    }

    /// <summary>
    /// Records this runtime. Call it when the data has proved to be the node's own, before any command.
    /// </summary>
    /// <exception cref="IOException">
    /// The disk is full, and the directory would go on naming another runtime.
    /// </exception>
    public async Task RecordAsync(GroupId group, Recovered data)
    {
        _recovered[group] = data.State.Entries is [.., var last] ? last.Index : LogIndex.Zero;
        // A repair or a new join may have deleted the file since the check.
        var stored = await RuntimeFile.ReadAsync(_disk);
        if (stored?.Major == _runtime.Major)
            return;
        var file = new RuntimeFile(_runtime.Major, SavedEntries: 0);
        try
        {
            await (stored is null ? file.TryWriteAsync(_disk) : file.WriteAsync(_disk));
        }
        catch (IOException full) when (DiskFullException.IsCauseOf(full))
        {
            throw new IOException($"The disk has no room to record .NET {_runtime.Major}. Free some space.", full);
        }
    }

    /// <summary>
    /// Saves the snapshots of an orderly stop, if the options ask for them. Call it after the hand-over.
    /// </summary>
    /// <remarks>The replicas come in the order of their groups.</remarks>
    public async Task SaveAtStopAsync<TResult>(RaftNode node, IReadOnlyList<Replica<TResult>> replicas)
    {
        if (!_runtime.SnapshotsAtStop)
            return;
        // Otherwise commands would arrive for ever. Entries that have not run here yet are like those that come later.
        node.Rpc.Dispose();
        var isSaved = false;
        for (var attempt = 0; attempt < SnapshotAttempts && !isSaved; attempt++)
        {
            foreach (var replica in replicas)
                await replica.Snapshots.TakeLastAsync();
            isSaved = replicas.Index().All(one => IsSaved(new GroupId(one.Index), one.Item));
        }

        var file = new RuntimeFile(_runtime.Major, replicas.Sum(replica => replica.Raft.LastIndex.Value));
        foreach (var replica in replicas)
            replica.Dispose();
        if (isSaved && await TryWriteAtStopAsync(file))
            LogSaved(_log);
        else
            LogUnsaved(_log, _runtime.Major);
    }

    [LoggerMessage(
        LogLevel.Information, "a snapshot has all commands, so any version of .NET can start this server",
        EventName = "SavedAtStop")]
    private static partial void LogSaved(ILogger logger);

    [LoggerMessage(
        LogLevel.Warning,
        "no snapshot has all commands, so only .NET {Major} can start this server. Stop it again when it is healthy "
        + "and has caught up",
        EventName = "UnsavedAtStop")]
    private static partial void LogUnsaved(ILogger logger, int major);

    [LoggerMessage(
        LogLevel.Warning,
        "AcceptRuntime lets .NET {Major} replay commands that have run under {Former}. Check their results",
        EventName = "RuntimeAccepted")]
    private static partial void LogAccepted(ILogger logger, int major, string former);

    private static bool IsCall(LogEntry entry)
    {
        try
        {
            return entry.Kind == EntryKind.Command
                && LeaderCalls.MayChangeState(KvCommandCodec.Check(entry.Data).Request);
        }
        catch (InvalidDataException)
        {
            // The start says whose directory this is.
            return false;
        }
    }

    private async Task CheckAsync(string directory)
    {
        var stored = await RuntimeFile.ReadAsync(_disk);
        var major = stored?.Major ?? (_runtime.HasMarkOfRelease13 ? RuntimeOfRelease13 : 0);
        if (major == _runtime.Major)
            return;
        var unsaved = await UnsavedCommands.ReadAsync(_disk, _runsUserCode);
        if (!unsaved.IsUnknown && (unsaved.Count == 0 || unsaved.Entries <= stored?.SavedEntries))
            return;
        var former = major == 0 ? "the .NET of an older release of RaftKv" : $".NET {major}";
        if (_runtime.Accepted == _runtime.Major)
        {
            LogAccepted(_log, _runtime.Major, former);
            return;
        }

        var rolling = stored is null ? "" : "stop this server with SnapshotAtStop=true. Or ";
        throw new ForeignStorageException(
            directory,
            $"its log has commands that have run under {former}. .NET {_runtime.Major} may compute other numbers, so a "
            + "replay could undo what callers were told. Nothing has changed. Start the old program, and "
            + $"{rolling}stop its clients, save a backup, and restore that for this program. If the commands do the "
            + $"same under both, set AcceptRuntime to {_runtime.Major}.");
    }

    private bool IsSaved<TResult>(GroupId group, Replica<TResult> replica)
    {
        var raft = replica.Raft;
        if (replica.IsStopped || replica.Snapshots.InForce != raft.Snapshot)
            return false;
        var mayHaveRun = LogIndex.Min(raft.LastIndex, LogIndex.Max(replica.Applied, _recovered[group]));
        for (var index = raft.Snapshot.Index.Next; index <= mayHaveRun; index = index.Next)
        {
            if (_runsUserCode(raft.Log[index]))
                return false;
        }

        return true;
    }

    /// <summary>A disk that fails does not prevent the stop.</summary>
    private async Task<bool> TryWriteAtStopAsync(RuntimeFile file)
    {
        try
        {
            return await file.TryWriteAsync(_disk);
        }
        catch (IOException)
        {
            return false;
        }
    }
}
