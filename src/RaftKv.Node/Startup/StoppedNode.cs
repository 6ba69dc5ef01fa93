using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Node.Startup;

/// <summary>The data directory of a stopped node. It is locked, so the node cannot start meanwhile.</summary>
internal sealed class StoppedNode : IDisposable
{
    private readonly KvServerOptions _options;
    private readonly LocalMachine _machine;

    private StoppedNode(KvServerOptions options, LocalMachine machine) => (_options, _machine) = (options, machine);

    /// <summary>Locks the directory.</summary>
    /// <exception cref="UsageException">The directory does not exist or is empty.</exception>
    /// <exception cref="IOException">The node is running, or its directory cannot be used.</exception>
    public static StoppedNode Open(NodeOptions options)
    {
        var directory = options.DataDirectory;
        if (!Directory.Exists(directory))
            throw new UsageException($"DataDirectory {directory} does not exist.");
        if (!Directory.EnumerateFileSystemEntries(directory).Any())
            throw new UsageException($"DataDirectory {directory} is empty.");
        var machine = new LocalMachine($"node{options.Id}", directory);
        return new StoppedNode(options.ToServerOptions(createScratchFile: machine.CreateScratchFile), machine);
    }

    /// <summary>Reads where the node's log ends, who the members are, and which entries cannot be read.</summary>
    public Task<StoredMembers> ReadAsync() => _machine.RunAsync(platform => StoredMembers.ReadAsync(
        _options.ClusterId, _options.Replica.Raft.Id, _options.Storage, platform.Disk,
        new KvStateMachine(_options.KeyValue).WhyUnreadable));

    /// <summary>Makes the node the only member of a new cluster; see <see cref="ClusterRecovery"/>.</summary>
    public Task RecoverAsync() => _machine.RunAsync(async platform =>
    {
        var self = new Member(_options.Replica.Raft.Id, _options.Address, MemberRole.Voter);
        using var recovery = await ClusterRecovery.OpenAsync(
            _options.ClusterId, self, _options.Storage, platform.Disk, platform.Entropy);
        if (recovery.Groups.Count > 1)
            throw new UsageException(
                "This node has several groups. Recover it with ClusterRecovery, in the program that runs them.");
        await recovery.AddAsync(GroupId.First, new KvStateMachine(_options.KeyValue));
        await recovery.CompleteAsync();
        return true;
    });

    public void Dispose() => _machine.Dispose();
}
