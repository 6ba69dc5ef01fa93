using System.Globalization;
using System.Text.Json.Nodes;
using RaftKv.Consensus;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary>A snapshot of etcd, for <c>snapshot verify</c> and <c>snapshot restore</c>.</summary>
/// <param name="path">The file.</param>
/// <param name="skipHashCheck">Whether its hash may be absent or wrong.</param>
/// <param name="output">Takes the description of its content.</param>
/// <param name="cancellationToken">Ends the reading.</param>
internal sealed class EtcdSnapshotFile(
    string path, bool skipHashCheck, TextWriter output, CancellationToken cancellationToken)
{
    /// <summary>Whether a file is in etcd's format, and not in RaftKv's.</summary>
    public static async Task<bool> RecognizesAsync(string path)
    {
        using var file = await OpenAsync(path);
        return await BoltReader.RecognizesAsync(file);
    }

    /// <summary>Whether RaftKv has saved a file in etcd's format, and no real etcd.</summary>
    public static async Task<bool> IsOwnAsync(string path)
    {
        using var file = await OpenAsync(path);
        var page = new byte[BoltMeta.SmallestPageBytes];
        return BoltMeta.HasOwnMark(page.AsSpan(0, await file.ReadAsync(0, page)));
    }

    /// <summary>Reads the whole file, and describes it.</summary>
    /// <returns>The description for <c>--json</c>.</returns>
    public async Task<JsonObject> VerifyAsync()
    {
        var json = new JsonObject { ["file"] = path, ["format"] = "etcd" };
        await LoadAsync(NodeMemory.ForReading(), (store, _) =>
        {
            json["keys"] = KeysOf(store);
            json["revision"] = store.Revision;
            json["leases"] = store.LeaseCount;
            var needs = StoreNeeds.Of(store);
            json["quotaBytes"] = needs.QuotaBytes;
            json["memoryBytes"] = needs.MemoryBytes;
            return output.WriteLineAsync(needs.Describe());
        });
        return json;
    }

    /// <summary>Makes a node's data directory. It reads the whole file before it writes.</summary>
    public Task RestoreAsync(NodeOptions options, Configuration founders, long? revisionBump, bool disablesAuth) =>
        DataDirectory.CreateAsync(options.DataDirectory, DataDirectory.RestoreOverData, (machine, disk) =>
        {
            var server = options.ToServerOptions(createScratchFile: machine.CreateScratchFile);
            return LoadAsync(server.KeyValue, (store, hash) =>
            {
                if (disablesAuth)
                    RestoredUsers.DisableAuthentication(store);
                // Members that differ in this must refuse each other.
                byte[] source = disablesAuth ? [.. hash, 1] : hash;
                return StoreImport.FoundAsync(store, source, server, founders, disk, revisionBump);
            });
        });

    private static ValueTask<IDiskFile> OpenAsync(string path) => PlainFiles.Of(path, out var name).OpenAsync(name);

    private async Task LoadAsync(KvOptions options, Func<KvStateMachine, byte[], Task> use)
    {
        var store = new KvStateMachine(options);
        try
        {
            var hash = await ReadAsync(store, options);
            await output.WriteLineAsync(Describe(store));
            await use(store, hash);
        }
        catch (InvalidDataException problem)
        {
            throw new IOException($"The etcd snapshot {path} cannot be used: {problem.Message}.", problem);
        }
        finally
        {
            store.Close();
        }
    }

    private async Task<byte[]> ReadAsync(KvStateMachine store, KvOptions options)
    {
        using var progress = new BackupProgress(output, "reading");
        using var file = await progress.Reading(path, out var name, cancellationToken).OpenAsync(name);
        return await SnapshotImport.ReadAsync(file, store, options.Limits, skipHashCheck);
    }

    private static long KeysOf(KvStateMachine store) => store.KeyCount - (store.Read(UserRules.Key) is null ? 0 : 1);

    private string Describe(KvStateMachine store)
    {
        var keys = KeysOf(store);
        return string.Create(CultureInfo.InvariantCulture, $"""
            {path} is a snapshot of etcd:
              content   {keys} keys at revision {store.Revision}, {store.LeaseCount} leases
              history   from revision {store.OldestRevision}, {store.HistoryBytes} bytes
            {string.Join(Environment.NewLine, UsersInBackup.Describe(store))}
            """);
    }
}
