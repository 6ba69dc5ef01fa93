using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// A scratch file that fails the seed when the loop of a running node would wait for it, whether the disk hangs or not.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="machine">The machine with the disk.</param>
internal sealed class CheckedScratchFile(SimWorld world, Machine machine) : IScratchFile
{
    public const string Property = "the event loop never waits for a disk";

    [ThreadStatic]
    private static bool _isInspected;

    private readonly IScratchFile _file = machine.Disk.CreateScratchFile();
    private bool _isOffLoop;

    /// <summary>Runs a check of the simulator that reads a store within one of its turns.</summary>
    public static T Inspect<T>(Func<T> check)
    {
        _isInspected = true;
        try
        {
            return check();
        }
        finally
        {
            _isInspected = false;
        }
    }

    public void Read(long offset, Span<byte> destination)
    {
        Block("reads");
        _file.Read(offset, destination);
    }

    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        Block("writes");
        _file.Write(offset, data);
    }

    public void Discard(long offset, long length)
    {
        Block("shrinks");
        _file.Discard(offset, length);
    }

    bool IScratchFile.TryRead(long offset, Span<byte> destination) => _file.TryRead(offset, destination);

    ValueTask IScratchFile.RunAsync(Action operations) => _file.RunAsync(() =>
    {
        _isOffLoop = true;
        try
        {
            operations();
        }
        finally
        {
            _isOffLoop = false;
        }
    });

    public void Dispose() => _file.Dispose();

    /// <inheritdoc/>
    public override string ToString() => $"{_file}";

    /// <summary>The manual names the exceptions: a start, and a store of an old release that has no history.</summary>
    private void Block(string call)
    {
        if (_isOffLoop || _isInspected || machine.Host.Platform is not { Loop.IsCurrent: true })
            return;
        var servers = machine.Node is null ? [] : KnownCluster.ServersOf(machine).ToList();
        if (servers.Exists(server => !server.Replica.IsStopped) && servers.All(server => server.StateMachine.HasHistory))
            world.Fail(Property, $"the event loop of {machine.Address} {call} its scratch file");
    }
}
