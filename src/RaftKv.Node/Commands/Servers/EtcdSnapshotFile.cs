using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.Hosting.Disk;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;
using RaftKv.Platform;

namespace RaftKv.Node.Commands;

/// <summary>A snapshot of etcd, for <c>snapshot verify</c> and <c>snapshot restore</c>.</summary>
/// <param name="path">The file.</param>
/// <param name="skipHashCheck">Whether its hash may be absent or wrong.</param>
/// <param name="output">Takes the description of its content.</param>
internal sealed class EtcdSnapshotFile(string path, bool skipHashCheck, TextWriter output)
{
    /// <summary>Whether a file is in etcd's format, and not in RaftKv's.</summary>
    public static async Task<bool> RecognizesAsync(string path)
    {
        using var file = await OpenAsync(path);
        return await BoltReader.RecognizesAsync(file);
    }

    /// <summary>Reads the whole file, and describes it.</summary>
    public Task VerifyAsync() => LoadAsync(NodeMemory.ForReading(), (_, _) => Task.CompletedTask);

    /// <summary>Makes a node's data directory. It reads the whole file before it writes.</summary>
    public Task RestoreAsync(NodeOptions options, Configuration founders, long revisionBump, bool disablesAuth) =>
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
        using var file = await OpenAsync(path);
        var store = new KvStateMachine(options);
        try
        {
            var hash = await SnapshotImport.ReadAsync(file, store, options.Limits, skipHashCheck);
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

    private string Describe(KvStateMachine store)
    {
        var keys = store.KeyCount - (store.Read(UserRules.Key) is null ? 0 : 1);
        return string.Create(CultureInfo.InvariantCulture, $"""
            {path} is a snapshot of etcd:
              content   {keys} keys at revision {store.Revision}, {store.LeaseCount} leases
              history   from revision {store.OldestRevision}, {store.HistoryBytes} bytes
            {string.Join(Environment.NewLine, UsersInBackup.Describe(store))}
            """);
    }
}
