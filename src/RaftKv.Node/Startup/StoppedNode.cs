using RaftKv.Hosting;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;

namespace RaftKv.Node.Startup;

/// <summary>
/// The data directories of a stopped node and of other survivors, for <see cref="StoreRecovery"/>. They are locked, so
/// no node can start meanwhile.
/// </summary>
internal sealed class StoppedNode : IDisposable
{
    private readonly NodeOptions _options;
    private readonly LocalMachine _machine;
    private readonly List<(string Path, LocalMachine Lock)> _survivors = [];

    /// <summary>Locks the node's directory.</summary>
    /// <exception cref="UsageException">The directory does not exist or is empty.</exception>
    /// <exception cref="IOException">The node is running, or its directory cannot be used.</exception>
    public StoppedNode(NodeOptions options)
    {
        RequireData(nameof(NodeOptions.DataDirectory), options.DataDirectory);
        (_options, _machine) = (options, new LocalMachine($"node{options.Id}", options.DataDirectory));
    }

    /// <summary>Locks the directory of another node.</summary>
    /// <exception cref="UsageException">The directory does not exist or is empty.</exception>
    /// <exception cref="IOException">The node is running, or its directory cannot be used.</exception>
    public void AddSurvivor(string directory)
    {
        RequireData("--from", directory);
        _survivors.Add((directory, new LocalMachine("survivor", directory)));
    }

    /// <summary>Reads the data, and recovers it if the caller agrees.</summary>
    /// <param name="revisionBump">How far the revision moves ahead.</param>
    /// <param name="agrees">Looks at what was found.</param>
    public Task RecoverAsync(long revisionBump, Func<StoreRecovery, bool> agrees) =>
        _machine.RunAsync(async platform =>
        {
            var options = _options.ToServerOptions(createScratchFile: _machine.CreateScratchFile);
            using var recovery = await StoreRecovery.OpenAsync(options, _options.Shards, platform.Disk);
            foreach (var (path, _) in _survivors)
            {
                try
                {
                    // The survivor's own disk belongs to another loop.
                    await recovery.AddSurvivorAsync(new PlainFiles(path, isReadOnly: false));
                }
                catch (IOException failure)
                {
                    throw new IOException($"--from {path}: {failure.Message}", failure);
                }
            }

            if (!agrees(recovery))
                return false;
            await recovery.CompleteAsync(platform.Entropy, revisionBump);
            return true;
        });

    public void Dispose()
    {
        _machine.Dispose();
        _survivors.ForEach(survivor => survivor.Lock.Dispose());
    }

    private static void RequireData(string option, string directory)
    {
        if (!Directory.Exists(directory))
            throw new UsageException($"{option} {directory} does not exist.");
        if (DataDirectory.IsEmpty(directory))
            throw new UsageException($"{option} {directory} is empty.");
    }
}
