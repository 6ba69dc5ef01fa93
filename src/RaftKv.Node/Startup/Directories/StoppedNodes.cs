using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Node.Startup;

/// <summary>The data directories of several stopped nodes. They are locked, so no node can start meanwhile.</summary>
internal sealed class StoppedNodes : IDisposable
{
    private readonly List<LocalMachine> _held = [];
    private readonly List<StoredMembers> _known = [];
    private IOException? _failure;

    /// <summary>Locks a node's data directory and reads the members from it.</summary>
    /// <exception cref="IOException">The node is running, or its directory cannot be used.</exception>
    public async Task AddAsync(string clusterId, int id, string dataDirectory, int segmentBytes)
    {
        var machine = new LocalMachine($"node{id}", dataDirectory);
        _held.Add(machine);
        try
        {
            _known.Add(await machine.RunAsync(platform => StoredMembers.ReadAsync(
                clusterId, new NodeId(id), new StorageOptions { SegmentBytes = segmentBytes }, platform.Disk)));
        }
        catch (IOException failure) when (failure is not ForeignStorageException)
        {
            // The node will report this itself when it starts. The others may work without it.
            _failure = new IOException($"{dataDirectory}: {failure.Message}", failure);
        }
        catch (ForeignStorageException foreign)
        {
            throw new UsageException($"{dataDirectory}: {foreign.Message}");
        }
    }

    /// <summary>The members according to the node with the newest log.</summary>
    /// <exception cref="IOException">No node knows the members.</exception>
    public Configuration Members()
    {
        var known = _known.Where(node => node.Configuration.Members.Count > 0)
            .MaxBy(node => (node.LastTerm, node.LastIndex));
        return known?.Configuration ?? throw _failure ?? new IOException("No node here was ever added to a cluster.");
    }

    public void Dispose() => _held.ForEach(machine => machine.Dispose());
}
